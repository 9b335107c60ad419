import { createReadStream } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import type { CommandSpec, OptionSpec } from '../../framework/command.js';
import { callOptions, type Context } from '../../framework/context.js';
import { zxid } from '../../framework/option-parsers.js';
import { showName } from '../../output/bytes.js';
import { UsageError } from '../../output/explain-error.js';
import type { JsonObject } from '../../output/output.js';
import type { Tree } from '../../transfer/entry.js';
import { invalidInput, refused } from '../../transfer/errors.js';
import { plan } from '../../transfer/plan.js';
import { isSkippedName, readDirectory } from '../../transfer/read-directory.js';
import { readExport } from '../../transfer/read-export.js';
import { readSubtree, requirePath } from '../../transfer/read-source.js';
import { Examples, progress } from '../../transfer/report.js';
import { RESUME_HINT, runPlan, type Totals } from '../../transfer/run-plan.js';

type Options = Readonly<Record<string, unknown>>;

export const dropAcls: OptionSpec = {
  flags: '--drop-acls',
  summary: 'copy znodes that have a ZooKeeper ACL, although the copies will have none',
};

const sharedOptions: readonly OptionSpec[] = [
  { flags: '--dry-run', summary: 'print the differences, and change nothing' },
  { flags: '--check', summary: 'like --dry-run, but exit with 4 if there are differences' },
  { flags: '--prune', summary: 'also delete the znodes that the input does not have, except ephemeral ones' },
  { flags: '--force', summary: 'prune even at /, or if the input has no znode in common with the subtree' },
  {
    flags: '--base <zxid>',
    summary: 'apply the differences that a dry run showed at this zxid, and fail if one of those znodes has changed',
    parse: zxid,
  },
];

/** `import` and `apply`, which make a subtree match an export or a directory. */
export const importCommands: readonly CommandSpec[] = [
  {
    name: 'import',
    args: '<path>',
    argTypes: ['znode'],
    summary: 'create and update the znodes of an export, which is read from standard input',
    teaches:
      'The whole input is checked first, so an invalid file changes nothing. Only znodes that ' +
      'differ are written. Up to 512 changes and 4 MiB are one transaction. A larger import ' +
      'says that it is not atomic, and can be repeated if it stops.',
    examples: ['import /app --from-file app.json', 'import /app --from-file app.json --prune --dry-run'],
    isWrite: true,
    options: [
      { flags: '--from-file <file>', type: 'file', summary: 'read the export from this file' },
      ...sharedOptions,
      dropAcls,
    ],
    run: (context, [path = ''], options) => importExport(context, path, options),
  },
  {
    name: 'apply',
    args: '<directory> <path>',
    argTypes: ['directory', 'znode'],
    summary: 'make a subtree match a directory of files',
    teaches:
      'Each file becomes a znode with the same bytes, and each directory a parent, whose own data ' +
      'can be in a file named .value. Hidden files and editor backups are skipped. Only znodes ' +
      'that differ are written, and only if no other client has changed them since the ' +
      'comparison. Up to 512 changes and 4 MiB are one transaction.',
    examples: ['apply config /app --dry-run', 'apply config /app --prune --text'],
    isWrite: true,
    options: [
      ...sharedOptions,
      { flags: '--text', summary: 'store text files as UTF-8 with LF, without a byte-order mark or a final newline' },
      { flags: '--all', summary: 'include hidden files and editor backups, but not .git' },
    ],
    run: (context, [directory = '', path = ''], options) => applyDirectory(context, directory, path, options),
  },
];

async function importExport(context: Context, root: string, options: Options): Promise<number> {
  const beganMs = performance.now();
  const file = options.fromFile === '-' ? undefined : (options.fromFile as string | undefined);
  if (file === undefined && (context.shell || (process.stdin.isTTY && options.fromFile === undefined))) {
    const outside = context.shell ? '' : ', or redirect it: zkl import /app < app.json';
    throw new UsageError('there is no export to read', `Name its file with --from-file${outside}.`);
  }
  const valueBytesMax = await prepare(context, root);
  const name = file ?? 'standard input';
  const onProgress = progress(context.output, (count) => `checked ${count} znodes of ${showName(name)}`);
  const input = addAbortSignal(context.signal, file === undefined ? process.stdin : createReadStream(file));
  using source = await readExport(chunksOf(input, name), { name, root, valueBytesMax, onProgress });
  const result = { command: 'import', path: root };
  return await synchronize(context, { source, root, result, options, beganMs, notes: [] });
}

async function* chunksOf(input: Readable, name: string): AsyncGenerator<Uint8Array> {
  try {
    yield* input as AsyncIterable<Uint8Array>;
  } catch (error) {
    const { name: kind, message } = error as Error;
    if (kind === 'AbortError') throw error;
    throw invalidInput(name, `cannot be read: ${message}`, 'Check the path. For a directory of files, use `apply`.');
  }
}

async function applyDirectory(context: Context, directory: string, root: string, options: Options): Promise<number> {
  const beganMs = performance.now();
  const all = options.all === true;
  const skipped = new Examples();
  const invisible: Record<string, Examples> = {};
  using source = await readDirectory(directory, {
    ...{ root, all, text: options.text === true, signal: context.signal },
    valueBytesMax: await prepare(context, root),
    onSkipped: (file) => skipped.add(file),
    onInvisibleBytes: (what, file) => (invisible[what] ??= new Examples()).add(file),
  });
  const notes: string[] = [];
  if (skipped.count > 0) notes.push(`Skipped ${skipped.describe('hidden or backup file')}: see --all.`);
  for (const [what, files] of Object.entries(invisible))
    notes.push(`Kept ${what} in ${files.describe('file')}: see --text.`);
  const result = { command: 'apply', directory, path: root };
  const isProtected = (name: string): boolean => isSkippedName(name, all);
  return await synchronize(context, { source, root, result, options, beganMs, notes, isProtected });
}

/** Checks the path and the connection before the input is read. Returns the limit for a value. */
async function prepare(context: Context, root: string): Promise<number> {
  requirePath(root);
  const client = await context.connection.client();
  return (await client.cluster.limits(callOptions(context))).valueBytesMax;
}

interface Request {
  readonly source: Tree;
  readonly root: string;
  readonly result: JsonObject;
  readonly options: Options;
  readonly beganMs: number;
  readonly notes: readonly string[];
  readonly isProtected?: (name: string) => boolean;
}

async function synchronize(context: Context, request: Request): Promise<number> {
  const { source, root, result, options, beganMs, isProtected } = request;
  const at = options.base as bigint | undefined;
  using destination = await readSubtree(context, root, { at, withAttributes: result.command === 'import' });
  const reviewHint = `Review the differences with --dry-run, then run the command again${at === undefined ? '' : ' with the new zxid'}.`;
  return await runPlan(context, {
    ...{ result, destination, options, beganMs },
    steps: () => plan(source, destination, { prune: options.prune === true, isProtected }),
    review: (totals) => [...request.notes, ...reviewPruning(root, totals, options)],
    // With the same --base, a second run would conflict with the writes of the first.
    resumeHint: at === undefined ? RESUME_HINT : reviewHint,
    changedHint: () => reviewHint,
  });
}

/** Refuses a prune that looks like a mistake: an empty or wrong input, or the wrong path. */
function reviewPruning(root: string, totals: Totals, { force, dryRun, check }: Options): string[] {
  const { update, unchanged, delete: deleted, extra, kept } = totals;
  const notes: string[] = [];
  if (extra.count > 0) notes.push(`The input does not have ${extra.describe('znode')}: see --prune.`);
  if (kept.count > 0)
    notes.push(`Not pruned: ${kept.describe('znode')}, being ephemeral, hidden, or a parent of such.`);
  // The roots always match each other.
  const isUnrelated = update.count + unchanged.count <= 1;
  if (deleted.count === 0 || force === true || (root !== '/' && !isUnrelated)) return notes;
  const reason = isUnrelated ? `the input has no znode in common with ${root}` : '/ holds the data of all applications';
  if (dryRun === true || check === true) return [...notes, `Pruning will require --force, because ${reason}.`];
  const what = `--prune would delete ${deleted.describe('znode')}, and ${reason}`;
  throw refused('PRUNE_REFUSED', what, 'Check the input and the path with --dry-run. If they are right, add --force.');
}
