import { crc32 } from 'node:zlib';
import { refused } from './errors.ts';
import { type Destination, pairs } from './plan-changes.ts';
import { Examples } from './print-progress.ts';
import { isSetting, RECIPES } from './protect-recipe-znodes.ts';
import { spooled } from './sorted-spool.ts';
import { Ancestors, type Entry, forEachItem, isSameData, parentOf, toAbsolute, type Tree } from './subtree-entry.ts';

/**
 * Returns the source with `isSuperseded` set where it would set a job's record or a fencing token
 * back, or replace a queue item. The destination must have been read with its zxids. Each update
 * fails if its znode has changed since, so none is missed.
 *
 * @param isMove - The source will be deleted, so a value that is not written would be lost.
 * @throws CommandError REWIND_REFUSED for such a move.
 */
export async function keepLaterState(
  source: Iterable<Entry>,
  destination: Destination,
  signal: AbortSignal,
  isMove = false,
): Promise<Tree & { readonly notes: readonly string[] }> {
  const [ancestors, later, renamed] = [new Ancestors(), new Examples(), new Examples()];
  const tree = await spooled<Entry, Entry>(
    (changes) =>
      forEachItem(pairs(source, destination), signal, ([wanted, current]) => {
        if (wanted === undefined || current === undefined) return;
        const [path, parent] = [toAbsolute(destination.root, current.path), ancestors.visit(current)];
        if (wanted.data === undefined || isSameData(wanted, current) || isSetting(path, current, parent)) return;
        if (current.isStandby) return;
        for (const { layout } of RECIPES) {
          layout(path, current, (marked, policy) => {
            if (marked !== path || policy.kind !== 'latest') return;
            // A queue that has been empty issues its numbers again, so these are two items. The new
            // name depends only on the value, so that a second run does not add the item again.
            const otherPath = policy.returnsAt?.(wanted.path, BigInt(crc32(wanted.data ?? '')));
            if (otherPath) changes.add({ ...wanted, path: otherPath });
            else if (!policy.isRewind?.(current.data, wanted.data)) return;
            changes.add({ ...wanted, isSuperseded: true });
            // The holder of the later token would otherwise continue from an earlier value.
            if (policy.guardsParent) changes.add({ path: parentOf(wanted.path), data: undefined, isSuperseded: true });
            (otherPath ? renamed : later).add(path);
          });
        }
      }),
    function* (changes) {
      for (const [entry, changed] of pairs(source, changes)) {
        if (!changed?.isSuperseded) yield changed ?? entry!;
        else if (entry !== undefined) yield { ...entry, isSuperseded: true };
      }
    },
  );
  if (isMove && later.count > 0) {
    tree[Symbol.dispose]();
    throw refused(
      'REWIND_REFUSED',
      `the destination has a later job record or fencing token for ${later.describe('znode')}, so one of two states would be lost`,
      'Delete the one that you no longer need. To keep that of the source, add --force.',
    );
  }
  const notes: string[] = [];
  if (later.count > 0)
    notes.push(
      `Kept the later job record or fencing token of ${later.describe('znode')}. A fenced value stays with its token.`,
    );
  if (renamed.count > 0)
    notes.push(`Kept ${renamed.describe('queue item')}. The source's item of that name is added under another.`);
  return { ...tree, notes };
}
