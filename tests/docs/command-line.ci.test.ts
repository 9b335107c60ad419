import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FENCING_TOKEN_VARIABLE } from '../../packages/cli/src/commands/locks/run-fenced.ts';
import { COMPLETION_TIMEOUT_MS, NAMES_MAX } from '../../packages/cli/src/completion/candidate.ts';
import { wrap } from '../../packages/cli/src/output/wrap.ts';
import { ACCESS_FILES } from '../../packages/cli/src/framework/credentials.ts';
import { usageOf } from '../../packages/cli/src/framework/help-command.ts';
import type { CommandSpec } from '../../packages/cli/src/framework/command.ts';
import { commandTable } from '../../packages/cli/src/commands/command-table.ts';

/** Text of pages wraps there. */
const COLUMNS = 100;

type Option = NonNullable<CommandSpec['options']>[number];

/** The first command that has this option with this meaning. Only its section explains it. */
const homeOf = ({ flags, summary }: Option): CommandSpec =>
  commandTable.find(({ options }) => options?.some((other) => other.flags === flags && other.summary === summary))!;

function linkTo(spec: CommandSpec): string {
  const anchor = usageOf(spec)
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
  return `[\`${spec.name}\`](#${anchor})`;
}

const listItem = (text: string): string => `- ${wrap(text, COLUMNS - 2).replaceAll('\n', '\n  ')}`;

function optionLines(spec: CommandSpec): string[] {
  const { options = [] } = spec;
  const own = options.filter((option) => homeOf(option) === spec);
  const items = own.map(({ flags, summary }) => `\`${flags}\`: ${summary}`);
  for (const home of new Set(options.map(homeOf))) {
    if (home === spec) continue;
    const shared = options.filter((option) => homeOf(option) === home);
    const names = shared.map(({ flags }) => `\`${flags.replace(/ <.*/, '')}\``);
    items.push(`${names.join(', ')}: see ${linkTo(home)}`);
  }
  return items.length === 0 ? [] : [...items.map(listItem), ''];
}

/** An example with at most one argument or option only repeats the heading or the list above it. */
const examplesOf = ({ name, examples = [] }: CommandSpec): string[] =>
  examples.filter((example) => example.split(' ').length > name.split(' ').length + 1);

function section(spec: CommandSpec): string {
  const lines = [`## \`${usageOf(spec)}\``, ''];
  const where = spec.only === 'shell' ? ' In the shell only.' : '';
  lines.push(wrap(`${spec.summary[0]?.toUpperCase()}${spec.summary.slice(1)}.${where}`, COLUMNS), '');
  if (spec.explanation !== undefined) lines.push(wrap(spec.explanation, COLUMNS), '');
  lines.push(...optionLines(spec));
  const examples = examplesOf(spec);
  if (examples.length > 0) lines.push('```text', ...examples.map((example) => `zkl> ${example}`), '```', '');
  return lines.join('\n');
}

const PAGE = '../../docs/reference/command-line.md';
/** The part of the page that is not generated: all before the heading of the first command. */
const [introduction = ''] = readFileSync(new URL(PAGE, import.meta.url), 'utf8').split(/^## `/m);

test('the reference of the command line tells what the table of commands holds', async () => {
  await expect(introduction + commandTable.map(section).join('\n')).toMatchFileSnapshot(PAGE);
});

test.each([
  ...ACCESS_FILES.map(({ flag, variable, summary }) => `| \`${flag} <path>\` | \`${variable}\` | ${summary} |`),
  `within ${COMPLETION_TIMEOUT_MS} ms`,
  `about ${NAMES_MAX}:`,
  `\`${FENCING_TOKEN_VARIABLE}\``,
])('its introduction agrees with the code on %s', (text) => {
  expect(introduction.replaceAll('\n', ' ')).toContain(text);
});
