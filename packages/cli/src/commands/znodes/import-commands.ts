import { createReadStream } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { glob } from '../../framework/arguments/option-parsers.ts';
import { escapeName } from '../../output/format-value.ts';
import { CommandError, UsageError } from '../../output/explain-error.ts';
import type { JsonObject } from '../../output/output.ts';
import { loadSyntaxCheck } from '../../transfer/check-value-syntax.ts';
import { forEachItem, parentOf, type Tree } from '../../transfer/subtree-entry.ts';
import { InputCheck } from '../../transfer/input-check.ts';
import { keepLaterState } from '../../transfer/keep-later-state.ts';
import { invalidInput } from '../../transfer/errors.ts';
import { type Destination, isWrite, plan, type Step } from '../../transfer/plan-changes.ts';
import { isSkipped, readDirectory, type Remark } from '../../transfer/read-directory.ts';
import { readExport } from '../../transfer/read-export.ts';
import { readSubtree, requirePath } from '../../transfer/read-source.ts';
import { markRecipes } from '../../transfer/protect-recipe-znodes.ts';
import { RecipeReport } from '../../transfer/recipe-report.ts';
import { Examples, progress } from '../../transfer/print-progress.ts';
import { RESUME_HINT, runPlan } from '../../transfer/run-plan.ts';
import { withSequences } from '../../transfer/sequence-counters.ts';
import { changed } from '../../transfer/write-changes.ts';
import { dropAcls, synchronizeOptions, type TransferOptions } from '../../transfer/transfer-options.ts';

/** `import` and `apply`, which make a subtree match an export or a directory. */
export const importCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'import',
    args: '<path>',
    argTypes: ['znode'],
    summary: 'create and update the znodes of an export, which is read from standard input',
    explanation:
      'The whole input is checked first, so an invalid file changes nothing. Only znodes that ' +
      'differ are written. Up to 512 changes and 4 MiB are one transaction. A larger import ' +
      'says that it is not atomic, and can be repeated if it stops.',
    examples: ['import /app --from-file app.json', 'import /app --from-file app.json --prune --dry-run'],
    isWrite: true,
    options: [
      { flags: '--from-file <file>', type: 'file', summary: 'read the export from this file' },
      ...synchronizeOptions,
      dropAcls,
    ],
    run: async (context, [root = ''], options) => {
      const beganMs = performance.now();
      const file = options.fromFile === '-' ? undefined : options.fromFile;
      if (file === undefined && (context.shell || (process.stdin.isTTY && options.fromFile === undefined))) {
        const outside = context.shell ? '' : ', or redirect it: zkl import /app < app.json';
        throw new UsageError('there is no export to read', `Name its file with --from-file${outside}.`);
      }
      const valueBytesMax = await prepare(context, root);
      const name = file ?? 'standard input';
      const onProgress = progress(context.output, (count) => `checked ${count} znodes of ${escapeName(name)}`);
      const input = addAbortSignal(context.signal, file === undefined ? process.stdin : createReadStream(file));
      using source = await readExport(chunksOf(input, name), { name, root, valueBytesMax, onProgress });
      const result = { command: 'import', path: root };
      return await synchronize(context, { source, root, result, options, beganMs, notes: [] });
    },
  }),
  defineCommand({
    name: 'apply',
    args: '<directory> <path>',
    argTypes: ['directory', 'znode'],
    summary: 'make a subtree match a directory of files',
    explanation:
      'Each file becomes a znode with the same bytes, and each directory a parent, whose own data ' +
      'can be in a file named .value. Hidden files and editor backups are skipped. Only znodes ' +
      'that differ are written, and only if no other client has changed them since the ' +
      'comparison. Up to 512 changes and 4 MiB are one transaction.',
    examples: ['apply config /app --dry-run', 'apply config /app --prune --text'],
    isWrite: true,
    options: [
      ...synchronizeOptions,
      { flags: '--text', summary: 'store text files as UTF-8 with LF, without a byte-order mark or a final newline' },
      { flags: '--all', summary: 'include hidden files and editor backups, but not .git' },
      {
        flags: '--exclude <pattern>',
        summary: 'leave out files of this name, or with a slash this path, and never prune their znodes; repeatable',
        parse: (text: string, previous: readonly RegExp[] = []) => [...previous, ...excludePatterns(text)],
      },
    ],
    run: async (context, [directory = '', root = ''], options) => {
      const beganMs = performance.now();
      const filter = { all: options.all === true, exclude: options.exclude ?? [] };
      const remarks: Partial<Record<Remark, Examples>> = {};
      using source = await readDirectory(directory, {
        ...{ root, ...filter, text: options.text === true, signal: context.signal },
        valueBytesMax: await prepare(context, root),
        onRemark: (remark, file) => (remarks[remark] ??= new Examples()).add(file),
      });
      const { gitIgnored, gitFailed, ...others } = remarks;
      if (gitFailed !== undefined && options.strict !== false) {
        const problem = 'it is in a git working tree, but git cannot run there to tell which files it ignores';
        const hint =
          'Install git, or set its safe.directory, until `git status` works there for this user. To store all files anyway, add --no-strict.';
        throw invalidInput(directory, problem, hint);
      }
      if (gitIgnored !== undefined && options.strict !== false) {
        const problem = `git ignores ${gitIgnored.describe('file')}, which may hold secrets`;
        const hint = 'Leave such files out with --exclude, or add them to git. To store them anyway, add --no-strict.';
        throw invalidInput(directory, problem, hint);
      }
      const notes = Object.entries(others).map(([remark, files]) =>
        describeRemark(remark as keyof typeof others, files),
      );
      const result = { command: 'apply', directory, path: root };
      const isProtected = (path: string): boolean => isSkipped(path, filter);
      return await synchronize(context, { source, root, result, options, beganMs, notes, isProtected });
    },
  }),
];

async function* chunksOf(input: Readable, name: string): AsyncGenerator<Uint8Array> {
  try {
    yield* input as AsyncIterable<Uint8Array>;
  } catch (error) {
    const { name: kind, message } = error as Error;
    if (kind === 'AbortError') throw error;
    throw invalidInput(name, `cannot be read: ${message}`, 'Check the path. For a directory of files, use `apply`.');
  }
}

/** As in .gitignore, a pattern matches at any depth unless it has a slash before its end. */
function excludePatterns(text: string): RegExp[] {
  const pattern = text.replace(/\/$/, '');
  const patterns = pattern.includes('/')
    ? [pattern.replace(/^\.?\//, ''), pattern.replace(/^\*\*\//, '')]
    : [pattern, `**/${pattern}`];
  return patterns.map((each) => glob('--exclude', each));
}

function describeRemark(remark: Exclude<Remark, 'gitIgnored' | 'gitFailed'>, files: Examples): string {
  switch (remark) {
    case 'skipped':
      return `Skipped ${files.describe('hidden or backup file')}: see --all.`;
    case 'rootIgnored':
      return 'Git ignores the whole directory, but its files are included: check that they hold no secrets.';
    case 'notText':
      return `Kept the bytes of ${files.describe('file')}, being binary or not UTF-8.`;
    case 'decomposed':
      return `Kept the decomposed Unicode of ${files.describe('name')}, which differs from the same name as it is typed.`;
    default:
      return `Kept ${remark} in ${files.describe('file')}: see --text.`;
  }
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
  readonly options: TransferOptions;
  readonly beganMs: number;
  readonly notes: readonly string[];
  readonly isProtected?: (path: string) => boolean;
}

async function synchronize(context: Context, request: Request): Promise<number> {
  const { source, root, result, options, beganMs, isProtected } = request;
  const at = options.base;
  const isImport = result.command === 'import';
  const prune = options.prune === true;
  using destination = await readSubtree(context, root, { at, withAttributes: true, withZxids: true });
  using marked = prune ? await markRecipes(context, source, destination, isImport) : undefined;
  using adjusted =
    options.force === true ? undefined : await keepLaterState(source, marked ?? destination, context.signal);
  const compare = (state: Destination = marked ?? destination): Iterable<Step> =>
    plan(adjusted ?? source, state, { prune, isProtected });
  /**
   * A transaction guards only the znodes that it writes. Without this check, two jobs that write
   * different znodes would both succeed, and leave a mixture of their inputs.
   */
  const requireOnly = async (reviewed: ReadonlyMap<string, Step['kind']>, zxid?: bigint): Promise<void> => {
    using later = await readSubtree(context, root, { at: zxid, withAttributes: prune, withZxids: true });
    using markedLater = prune ? await markRecipes(context, source, later, isImport) : undefined;
    await forEachItem(compare(markedLater ?? later), context.signal, (step) => {
      // The deletion of a parent fails by itself if it has a new child.
      if (!isWrite(step) || reviewed.has(step.path) || reviewed.get(parentOf(step.path)) === 'delete') return;
      const what = step.kind === 'create' ? 'was deleted' : step.kind === 'delete' ? 'was created' : 'was set';
      throw changed({ ...step, since: destination.zxid }, what);
    });
  };
  const check = new InputCheck(root, options, await loadSyntaxCheck());
  const recipes = new RecipeReport();
  const reviewed = new Map<string, Step['kind']>();
  const reviewHint = `Review the differences with --dry-run, then run the command again${at === undefined ? '' : ' with the new zxid'}.`;
  return await runPlan(context, {
    ...{ result, destination, options, beganMs },
    lacksKinds: !isImport,
    isRefresh: isImport && prune,
    steps: () => (isImport ? withSequences(compare()) : compare()),
    inspect: (step) => {
      check.add(step);
      recipes.add(step);
      if (at !== undefined && isWrite(step) && step.kind !== 'advance') reviewed.set(step.path, step.kind);
    },
    review: async (totals) => {
      const notes = [...request.notes, ...recipes.notes(isImport), ...check.finish(totals), ...(adjusted?.notes ?? [])];
      if (at === undefined) return notes;
      await requireOnly(reviewed).catch((error: unknown) => {
        // Only `--prune` promises that the whole subtree equals the input afterwards.
        if (prune || !(error instanceof CommandError) || error.code !== 'CHANGED') throw error;
        notes.push(`${error.message}, and is left as it is. With --prune, this is an error.`);
      });
      return notes;
    },
    ...(prune && { details: () => ({ kept: recipes.kept }) }),
    ...(at !== undefined && prune && { verify: (zxid) => requireOnly(new Map(), zxid) }),
    // With the same --base, a second run would conflict with the writes of the first.
    resumeHint: at === undefined ? RESUME_HINT : reviewHint,
    changedHint: () => reviewHint,
  });
}
