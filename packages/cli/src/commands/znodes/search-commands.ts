import type { Stat } from '@zkl/client-sdk';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { answer, callOptions, type Context } from '../../framework/context.ts';
import { byteSize, durationFlag, glob, integerFlag } from '../../framework/arguments/option-parsers.ts';
import { readOptions, toReadOptions } from './register-commands.ts';
import { jsonText, escapeName } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import type { ResultMetadata } from '../../output/result-metadata.ts';
import { countOf, jsonStat, listStat } from '../../output/stat.ts';
import { forEachItem, isBelow, nameOf, toAbsolute } from '../../transfer/subtree-entry.ts';
import { printAll, progress } from '../../transfer/print-progress.ts';
import { Spool } from '../../transfer/sorted-spool.ts';
import { walk, type WalkOptions } from '../../transfer/walk-subtree.ts';

/** What the servers count for each znode against `limits.dataBytesMax`, besides name and data. */
const ZNODE_BYTES = 150;
const TOP_DEFAULT = 20;

const usageOptions = [
  { ...integerFlag('--depth <n>', 0, 2_048), summary: 'show subtrees down to this many levels; default 1' },
  { ...integerFlag('--top <n>', 1, 100_000), summary: `show this many of the largest; default ${TOP_DEFAULT}` },
  ...readOptions,
] as const satisfies readonly OptionSpec[];

const findOptions = [
  { flags: '--name <pattern>', summary: 'the name matches this pattern, with *, ? and [a-z]', parse: globToRegExp },
  { flags: '--value <text>', summary: 'the data contains this text' },
  {
    flags: '--larger-than <size>',
    summary: 'the data is larger than this: 500, 100k, 1M',
    parse: byteSize('--larger-than'),
  },
  {
    ...durationFlag('--older-than <duration>', Number.MAX_SAFE_INTEGER, 0),
    summary: 'the data was last written longer ago than this: 10m, 7d',
  },
  { flags: '--ephemeral', summary: 'the znode is ephemeral' },
  { flags: '--stat', summary: "also show each znode's version, data length and number of children" },
  ...readOptions,
] as const satisfies readonly OptionSpec[];

/** `du` and `find`. */
export const searchCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'du',
    args: '[path]',
    argTypes: ['znode'],
    summary: 'show which subtrees use the most memory',
    explanation:
      `Memory is estimated as the servers do for MEMORY_FULL: names, data, and ${ZNODE_BYTES} bytes per ` +
      'znode. Each line includes all descendants. It lists every znode, but transfers no data.',
    examples: ['du', 'du /app --depth 2 --top 50'],
    options: usageOptions,
    run: (context, [path = '/'], options) => showUsage(context, path, options),
  }),
  defineCommand({
    name: 'find',
    args: '[path]',
    argTypes: ['znode'],
    summary: 'list the znodes of a subtree by name, data, size or age',
    explanation:
      'A znode is listed if it meets all conditions. The paths are sorted, one per line. The ' +
      'result is not a snapshot: znodes that are created or deleted meanwhile may be missed.',
    examples: ['find /app --name "*.json"', 'find / --larger-than 100k --stat', 'find /jobs --older-than 30d'],
    options: findOptions,
    run: (context, [path = '/'], options) => find(context, path, options),
  }),
];

/** Visits a znode and its descendants. */
async function visitAll(
  context: Context,
  root: string,
  options: OptionValues<typeof readOptions>,
  { withData, onZnode }: Pick<WalkOptions, 'withData' | 'onZnode'>,
): Promise<ResultMetadata> {
  const beganMs = performance.now();
  const client = await context.connection.client();
  const read = { ...toReadOptions(options), ...callOptions(context) };
  const { stat, data } = await client.get(root, read);
  onZnode('', stat, data);
  const show = progress(context.output, (count) => `read ${count} znodes`);
  let count = 1;
  await walk(client, root, {
    // The first read has established how recent the state is, and later ones never go back.
    ...{ withData, read: { ...read, consistency: 'local' }, onPage: () => show(count) },
    onZnode: (...znode) => {
      count += 1;
      onZnode(...znode);
    },
  });
  return { consistency: read.consistency, elapsedMs: performance.now() - beganMs };
}

interface Usage {
  readonly path: string;
  znodes: number;
  dataBytes: number;
  memoryBytes: number;
}

function addUsage(sum: Usage, { znodes, dataBytes, memoryBytes }: Usage): void {
  sum.znodes += znodes;
  sum.dataBytes += dataBytes;
  sum.memoryBytes += memoryBytes;
}

async function showUsage(context: Context, root: string, options: OptionValues<typeof usageOptions>): Promise<void> {
  const { depth = 1, top = TOP_DEFAULT } = options;
  using parts = new Spool<Usage>();
  let part: Usage | undefined;
  const onZnode = (path: string, { dataLength }: Stat): void => {
    const memoryBytes = ZNODE_BYTES + Buffer.byteLength(nameOf(toAbsolute(root, path))) + dataLength;
    const usage = { path: path.split('/', depth + 1).join('/'), znodes: 1, dataBytes: dataLength, memoryBytes };
    if (part?.path === usage.path) return addUsage(part, usage);
    if (part) parts.add(part);
    part = usage;
  };
  const facts = await visitAll(context, root, options, { withData: false, onZnode });
  parts.add(part!);
  // The root is the largest, and comes in addition to the `top` subtrees.
  const largest = (rows: Usage[]): Usage[] => rows.sort((a, b) => b.memoryBytes - a.memoryBytes).slice(0, top + 1);
  let [rows, count] = [[] as Usage[], 0];
  await forEachItem(sumSubtrees(parts), context.signal, (usage) => {
    count += 1;
    if (rows.push(usage) > 2 * top) rows = largest(rows);
  });
  rows = largest(rows);
  const { output } = context;
  const line = (...cells: string[]): string => cells.map((cell, at) => (at < 3 ? cell.padStart(10) : cell)).join('  ');
  if (!output.json) output.raw(`${output.style.quiet(line('memory', 'data', 'znodes', 'path'))}\n`);
  for (const row of rows) {
    const path = toAbsolute(root, row.path);
    const cells = [formatBytes(row.memoryBytes), formatBytes(row.dataBytes), String(row.znodes), escapeName(path)];
    output.verbatim({ ...row, path }, () => line(...cells));
  }
  const more = count - rows.length;
  await answer(context, facts, { command: 'du', subtrees: rows.length, more }, () =>
    more === 0 ? [] : [output.style.quiet(`${countOf(more, 'more subtree')}: see --top`)],
  );
}

/** Adds up parts in tree order, and yields the total of each path after its descendants. */
function* sumSubtrees(parts: Iterable<Usage>): Generator<Usage> {
  const open: Usage[] = [];
  const close = (): Usage => {
    const usage = open.pop()!;
    if (open.length > 0) addUsage(open.at(-1)!, usage);
    return usage;
  };
  for (const part of parts) {
    const isInside = ({ path }: Usage): boolean => path === part.path || isBelow(part.path, path);
    while (open.length > 0 && !isInside(open.at(-1)!)) yield close();
    if (open.at(-1)?.path === part.path) addUsage(open.at(-1)!, part);
    else open.push({ ...part });
  }
  while (open.length > 0) yield close();
}

function formatBytes(bytes: number): string {
  const power = Math.min(Math.floor(Math.log2(bytes || 1) / 10), 3);
  return power === 0 ? `${bytes} B` : `${(bytes / 1024 ** power).toFixed(1)} ${'KMG'[power - 1]}iB`;
}

async function find(context: Context, root: string, options: OptionValues<typeof findOptions>): Promise<void> {
  const { output } = context;
  const { name, value, largerThan, olderThan } = options;
  const beforeMs = olderThan === undefined ? Infinity : Date.now() - olderThan;
  using found = new Spool<{ readonly path: string; readonly stat: Stat | undefined }>();
  let count = 0;
  const onZnode: WalkOptions['onZnode'] = (relative, stat, data) => {
    const path = toAbsolute(root, relative);
    if (stat.dataLength <= (largerThan ?? -1) || stat.mtime > beforeMs) return;
    if ((options.ephemeral === true && stat.ephemeralOwner === 0n) || name?.test(nameOf(path)) === false) return;
    if (value !== undefined && !(data && Buffer.from(data.buffer, data.byteOffset, data.length).includes(value)))
      return;
    found.add({ path, stat: options.stat === true ? stat : undefined });
    count += 1;
  };
  const facts = await visitAll(context, root, options, { withData: value !== undefined, onZnode });
  function* lines(): Generator<string> {
    for (const { path, stat } of found) {
      if (output.json) yield `${jsonText({ ok: true, path, stat: stat && jsonStat(stat) })}\n`;
      else yield `${output.style.value(escapeName(path))}${stat ? output.style.quiet(`  ${listStat(stat)}`) : ''}\n`;
    }
  }
  await printAll(output, lines(), context.signal);
  // In a pipe, scripts treat every line as a path.
  if (!output.json && !output.isTerminal) return;
  await answer(context, facts, { command: 'find', found: count }, () => [output.style.quiet(countOf(count, 'znode'))]);
}

function globToRegExp(pattern: string): RegExp {
  const hint = 'The pattern applies to the last part of the path, such as "*.json" or "job-[0-9]*".';
  if (pattern.includes('/')) throw new UsageError('--name cannot contain a slash', hint);
  return glob('--name', pattern);
}
