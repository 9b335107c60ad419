import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Say } from '../peers/packages.ts';
import { TIE_FACTOR, type Results } from '../results.ts';
import { barChart } from './bar-chart.ts';
import { pageLines, PLOTS } from './page-lines.ts';
import { pageTable } from './tables.ts';

const [BEGIN, END] = ['<!-- begin results -->', '<!-- end results -->'];
const COLUMNS_MAX = 100;
const FAILURE_LENGTH_MAX = COLUMNS_MAX - '- '.length;

/**
 * Replaces the text between the page's two markers with the results of one run. The plots are
 * written to a directory beside the page, with the page's name. A missing page is created.
 */
export async function writeReport(results: Results, page: string, say: Say): Promise<void> {
  const before = await readFile(page, 'utf8').catch(() => `${BEGIN}\n${END}\n`);
  const [from, to] = [before.indexOf(BEGIN), before.indexOf(END)];
  if (from < 0 || to < from) throw new Error(`${page} was not changed: add the lines ${BEGIN} and ${END}`);
  const blocks = [pageTable(results), wrap(describeRun(results))];
  // A failure may include a server's log, so only its beginning is shown.
  const failures = results.failures.map((failure) => `- ${failure.split('\n', 1)[0]?.slice(0, FAILURE_LENGTH_MAX)}`);
  if (failures.length > 0) blocks.push('Failed measurements:', failures.join('\n'));
  const directory = page.replace(/\.md$/, '');
  await mkdir(directory, { recursive: true });
  for (const [name, title] of Object.entries(PLOTS)) {
    const lines = pageLines(results).filter(({ plot }) => plot === name);
    if (lines.length === 0) continue;
    await writeFile(join(directory, `${name}.svg`), barChart(results, title, lines));
    blocks.push(`![${title}](${basename(directory)}/${name}.svg)`);
  }
  await writeFile(page, `${before.slice(0, from)}${BEGIN}\n${blocks.join('\n\n')}\n${before.slice(to)}`);
  say(`page: ${page}`);
}

function describeRun({ command, machine, rounds, settings, versions }: Results): string {
  return [
    `Measured by \`${command}\` on ${machine.cores} cores (${machine.processor}) with ${machine.memoryGb} GB of memory,`,
    `which the clients and ${settings.servers} servers share, with Node.js ${machine.node.replace(/^v/, '')},`,
    `etcd ${versions['etcd']} and ZooKeeper ${versions['zookeeper']}.`,
    'The figures are medians. Each round has its own ratio to the better peer, and the table shows the median and',
    `the range of these ratios. A range that includes 1 is a tie if it stays within a factor of ${TIE_FACTOR},`,
    'and otherwise undecided.',
    ...(rounds.some((round) => 'writes-256-tls' in round)
      ? ["The line with TLS is compared with the peers' clear-text figures for 256 in flight."]
      : []),
  ].join(' ');
}

/** Never breaks inside a code span. */
function wrap(text: string): string {
  const lines: string[] = [];
  for (const word of text.match(/`[^`]*`|\S+/g) ?? []) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= COLUMNS_MAX) lines[lines.length - 1] += ` ${word}`;
    else lines.push(word);
  }
  return lines.join('\n');
}
