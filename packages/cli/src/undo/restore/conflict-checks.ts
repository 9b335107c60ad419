/**
 * A transaction guards only the znodes that it writes, so it would miss any other change of the
 * subtree. These checks plan the undo again, and compare the writes that it then needs.
 */
import type { ChangeListing } from '@zkl/client-sdk/internal/tools';
import type { Context } from '../../framework/context.ts';
import { forEachItem, toAbsolute } from '../../transfer/subtree-entry.ts';
import { isWrite, plan, type Step } from '../../transfer/plan-changes.ts';
import { readSubtree } from '../../transfer/read-source.ts';
import { changed } from '../../transfer/write-changes.ts';
import type { LoggedChanges } from '../changes/logged-changes.ts';
import { RecentChanges } from '../changes/recent-changes.ts';
import { requireChanges } from '../selected-writes.ts';
import { type EarlierTree, targetOf } from './target-tree.ts';
import { undoSteps } from './undo-steps.ts';

/** Locks raise the counters of their parents, which is no change of the data. */
const isChange = (step: Step): boolean => isWrite(step) && step.kind !== 'advance';

/** Checks that the steps which were shown are still right. @throws CommandError CHANGED */
export async function requireSameWrites(
  context: Context,
  past: EarlierTree,
  since: bigint,
  shown: Iterable<Step>,
  log: LoggedChanges | undefined,
): Promise<void> {
  using later = await readSubtree(context, past.root, { withAttributes: true, withZxids: past.isBackup });
  const isEnough = (listing: ChangeListing): boolean => listing.rememberedAfter <= past.zxid;
  const recent = await RecentChanges.read(context, later, isEnough, log);
  if (past.only !== undefined) requireChanges(recent.listing, past.only);
  using target = await targetOf(past, later, recent);
  const unseen = new Map<string, Step>();
  for (const step of shown) if (isChange(step)) unseen.set(step.path, step);
  await forEachItem(undoSteps(target, later, recent.znodes.recipes)(), context.signal, (step) => {
    if (!isChange(step)) return;
    if (unseen.get(step.path)?.kind !== step.kind) throw changed({ ...step, since }, 'has changed');
    unseen.delete(step.path);
  });
  const [missing] = unseen.values();
  if (missing !== undefined) throw changed(missing, 'has changed');
}

/**
 * Checks that the application's data needs no further write. Recipes may already have used their
 * restored znodes, so those are not compared.
 *
 * @param recent - As read before the writes, which may have evicted it from the change history.
 * @throws CommandError CHANGED
 */
export async function requireRestored(
  context: Context,
  past: EarlierTree,
  recent: RecentChanges,
  zxids: { readonly since: bigint; readonly written: bigint },
): Promise<void> {
  const { root } = past;
  const { recipes } = recent.znodes;
  using later = await readSubtree(context, root, { at: zxids.written, withAttributes: true });
  for (const entry of later) recipes.observe(toAbsolute(root, entry.path), entry);
  using target = await targetOf(past, later, recent);
  await forEachItem(plan(target, later, { prune: true }), context.signal, (step) => {
    const { path } = step;
    const isOfRecipe = recipes.policyOf(path).kind !== 'rewind' || recipes.wasBareContainer(path);
    if (isChange(step) && !isOfRecipe) throw changed({ ...step, since: zxids.since }, 'has changed');
  });
}
