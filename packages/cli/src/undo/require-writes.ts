import type { Context } from '../framework/context.js';
import { forEachItem } from '../transfer/entry.js';
import { isWrite, type Step } from '../transfer/plan.js';
import { readSubtree } from '../transfer/read-source.js';
import type { Snapshot } from '../transfer/snapshot.js';
import { changed } from '../transfer/write-changes.js';
import { RecentChanges } from './recent-changes.js';
import { targetOf } from './target.js';
import { undoSteps } from './undo-steps.js';

/**
 * Plans the undo again, and checks that it needs exactly the expected writes. A transaction guards
 * only the znodes that it writes, so it would miss any other change of the subtree.
 *
 * @param since - The zxid of the state for which `expected` was planned.
 * @param written - The zxid of the undo's last write, if it is done. Only the application's data is
 *   compared then, because recipes may already have used the restored znodes.
 * @throws CommandError CHANGED
 */
export async function requireWrites(
  context: Context,
  past: Snapshot,
  since: bigint,
  expected: Iterable<Step>,
  written?: bigint,
): Promise<void> {
  using later = await readSubtree(context, past.root, { at: written, withAttributes: true });
  const recent = await RecentChanges.read(
    context,
    later,
    ({ rememberedAfter }) => written !== undefined || rememberedAfter <= past.zxid,
  );
  using target = await targetOf(past, later, recent);
  const { recipes } = recent;
  const isCompared = (step: Step): boolean =>
    isWrite(step) &&
    step.kind !== 'advance' &&
    (written === undefined || (recipes.roleOf(step.path) === undefined && !recipes.wasBareContainer(step.path)));
  const unseen = new Map<string, Step>();
  for (const step of expected) if (isCompared(step)) unseen.set(step.path, step);
  await forEachItem(undoSteps(target, later, recipes)(), context.signal, (step) => {
    if (!isCompared(step)) return;
    if (unseen.get(step.path)?.kind !== step.kind) throw changed({ ...step, since }, 'has changed');
    unseen.delete(step.path);
  });
  const [missing] = unseen.values();
  if (missing !== undefined) throw changed(missing, 'has changed');
}
