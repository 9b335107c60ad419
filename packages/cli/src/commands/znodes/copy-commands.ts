import { findPathProblem } from '@zkl/client-sdk/inspect';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { resolvePath } from '../../framework/arguments/znode-paths.ts';
import { escapeName } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import { countOf } from '../../output/stat.ts';
import { isBelow, nameOf, toAbsolute } from '../../transfer/subtree-entry.ts';
import { refused } from '../../transfer/errors.ts';
import { plan, type Step } from '../../transfer/plan-changes.ts';
import { readSubtree, requirePath, Source } from '../../transfer/read-source.ts';
import { keepLaterState } from '../../transfer/keep-later-state.ts';
import { RecipeReport } from '../../transfer/recipe-report.ts';
import { withSequences } from '../../transfer/sequence-counters.ts';
import { RESUME_HINT, runPlan, type Totals } from '../../transfer/run-plan.ts';
import { copyOptions } from '../../transfer/transfer-options.ts';
import { requireNoHeldLock } from './refuse-held-locks.ts';

const moveOptions = [
  ...copyOptions,
  { flags: '--drop-quotas', summary: 'move znodes that have a quota, which is lost' },
  { flags: '--break-locks', summary: 'move held locks of the redlock adapter, which can then get a second holder' },
] as const satisfies readonly OptionSpec[];

type Options = OptionValues<typeof moveOptions>;

/** `cp` and `mv`. */
export const copyCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'cp',
    args: '<from> <to>',
    argTypes: ['znode', 'znode'],
    summary: 'copy a znode and its descendants',
    explanation:
      'The second path is that of the copy itself, and its missing parents are created. The ' +
      'source is read at one zxid. Counters for sequential names are copied. Ephemeral znodes and quotas are left out. Up to 1,024 new znodes ' +
      'and 4 MiB are one transaction. A larger copy says that it is not atomic, and can be ' +
      'repeated if it stops.',
    examples: ['cp /app /staging/app', 'cp /staging/app /app --overwrite'],
    isWrite: true,
    options: copyOptions,
    run: (context, [from = '', to = ''], options) => copy(context, 'cp', from, to, options),
  }),
  defineCommand({
    name: 'mv',
    args: '<from> <to>',
    argTypes: ['unresolvedZnode', 'znode'],
    summary: 'move a znode and its descendants',
    explanation:
      'It copies the subtree, and deletes each original only if that is unchanged since it was ' +
      'copied, so a concurrent write is never lost. Up to 256 znodes and 4 MiB are one ' +
      'transaction. The znodes start again at version 0, and watches see creations and ' +
      'deletions. A subtree with ephemeral znodes cannot be moved.',
    examples: ['mv /app/old /app/new'],
    isWrite: true,
    options: moveOptions,
    run: (context, [from = '', to = ''], options) =>
      copy(context, 'mv', resolvePath(context, from, { isWrite: true, isDelete: true }), to, options),
  }),
];

async function copy(
  context: Context,
  command: 'cp' | 'mv',
  from: string,
  to: string,
  options: Options,
): Promise<number> {
  const beganMs = performance.now();
  requirePath(from);
  requirePath(to);
  const isMove = command === 'mv';
  if (from === to || isBelow(to, from) || isBelow(from, to)) {
    const what = from === to ? 'the two paths are the same' : `${from} and ${to} overlap: one is inside the other`;
    throw new UsageError(what, `The second path is the new path itself. If it is right, go through a third path.`);
  }
  const client = await context.connection.client();
  const { valueBytesMax } = await client.cluster.limits(callOptions(context));
  using source = await Source.read(context, from);
  using destination = await readSubtree(context, to, { withAttributes: true, withZxids: true });
  const keepsLater = options.overwrite === true && options.force !== true;
  using adjusted = keepsLater ? await keepLaterState(source, destination, context.signal, isMove) : undefined;
  const recipes = new RecipeReport();
  const { style } = context.output;
  return await runPlan(context, {
    ...{ result: { command, from, to }, destination, options, beganMs },
    *steps() {
      for (const step of withSequences(plan(adjusted ?? source, destination, { prune: false })))
        yield checked(step, valueBytesMax);
      if (!isMove) return;
      for (const step of plan([], source.snapshot, { prune: true }))
        yield { ...step, copy: toAbsolute(to, step.current!.path) };
    },
    inspect: (step) => recipes.add(step),
    review: async (totals) => {
      if (isMove) checkMovable(source, options);
      if (isMove && options.breakLocks !== true) await requireNoHeldLock(context, [{ path: from, isRecursive: true }]);
      if (options.overwrite !== true) checkVacant(totals, isMove, from, to);
      return [...source.notes, ...recipes.notes(!isMove), ...(adjusted?.notes ?? [])];
    },
    summary: () =>
      `${style.good(isMove ? 'moved' : 'copied')} ${countOf(source.count, 'znode')} from ${escapeName(from)} to ${escapeName(to)}`,
    resumeHint: isMove ? `${RESUME_HINT} If ${from} no longer exists, the move is complete.` : RESUME_HINT,
    changedHint: (isPartial) =>
      isPartial
        ? 'No write was lost. Run the command again with --overwrite to finish, which gives the source precedence.'
        : 'Run the command again.',
  });
}

/** A longer prefix or a lowered limit can make a copy invalid, which must not fail halfway. */
function checked(step: Step, valueBytesMax: number): Step {
  const { kind, path, wanted } = step;
  if (kind !== 'create' && kind !== 'update') return step;
  const problem = findPathProblem(path);
  if (problem !== undefined) throw refused('BAD_ARGUMENTS', `the path ${path} ${problem}`, 'Choose a shorter path.');
  if ((wanted?.data?.length ?? 0) <= valueBytesMax) return step;
  const what = `the value for ${path} is larger than the cluster's limit of ${valueBytesMax} bytes`;
  throw refused('VALUE_TOO_LARGE', what, 'See `limits`.');
}

function checkMovable({ ephemerals, quotas }: Source, { dropQuotas }: Options): void {
  if (ephemerals.count > 0) {
    const hint = 'Stop the clients that own them (see `sessions` and `locks`), or copy the rest with `cp`.';
    throw refused('EPHEMERAL_ZNODE', `cannot move ${ephemerals.describe('ephemeral znode')}`, hint);
  }
  if (quotas.count > 0 && dropQuotas !== true) {
    const hint = 'Note the limits with `quota <path>`, pass --drop-quotas, and set them again with `quota set`.';
    throw refused('HAS_QUOTA', `moving would remove ${quotas.describe('quota')}`, hint);
  }
}

/**
 * Accepts what an interrupted run leaves: a part of the copy, or the whole copy and a part of the
 * source. Anything else would overwrite other data or mix with it.
 */
function checkVacant({ create, update, unchanged, extra }: Totals, isMove: boolean, from: string, to: string): void {
  const hasWholeCopy = isMove && create.count === 0;
  // Two empty roots match by chance, as in `mv /queue/job /done`, which would only delete the job.
  if (update.count === 0 && (hasWholeCopy ? unchanged.count > 1 : extra.count === 0)) return;
  let what = `${to} already exists`;
  if (update.count > 0) what += `, and has different data in ${update.describe('znode')}`;
  else if (extra.count > 0) what += `, and has ${extra.describe('other znode')}`;
  const hint = `Pass --overwrite to merge into it. To put ${from} below it, name the new path: ${toAbsolute(to, `/${nameOf(from)}`)}.`;
  throw refused('NODE_EXISTS', what, hint);
}
