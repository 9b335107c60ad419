import { crc32 } from 'node:zlib';
import { type Destination, pairs } from './plan-changes.js';
import { Examples } from './print-progress.js';
import { isSetting, RECIPES } from './protect-recipe-znodes.js';
import { spooled } from './sorted-spool.js';
import { Ancestors, type Entry, forEachItem, isSameData, toAbsolute, type Tree } from './subtree-entry.js';

/**
 * Returns the source with `isSuperseded` set where it would set a job's record or a fencing token
 * back, or replace a queue item. The destination must have been read with its zxids. Each update
 * fails if its znode has changed since, so none is missed.
 */
export async function keepLaterState(
  source: Iterable<Entry>,
  destination: Destination,
  signal: AbortSignal,
): Promise<Tree & { readonly notes: readonly string[] }> {
  const [ancestors, later, renamed] = [new Ancestors(), new Examples(), new Examples()];
  const tree = await spooled<Entry, Entry>(
    (changes) =>
      forEachItem(pairs(source, destination), signal, ([wanted, current]) => {
        if (wanted === undefined || current === undefined) return;
        const [path, parent] = [toAbsolute(destination.root, current.path), ancestors.visit(current)];
        if (wanted.data === undefined || isSameData(wanted, current) || isSetting(path, current, parent)) return;
        for (const { layout } of RECIPES) {
          layout(path, current, (marked, policy) => {
            if (marked !== path || policy.kind !== 'latest') return;
            // A queue that has been empty issues its numbers again, so these are two items. The new
            // name depends only on the value, so that a second run does not add the item again.
            const otherPath = policy.returnsAt?.(wanted.path, BigInt(crc32(wanted.data ?? '')));
            if (otherPath) changes.add({ ...wanted, path: otherPath });
            else if (!policy.isRewind?.(current.data, wanted.data)) return;
            changes.add({ ...wanted, isSuperseded: true });
            (otherPath ? renamed : later).add(path);
          });
        }
      }),
    function* (changes) {
      for (const [entry, changed] of pairs(source, changes)) yield changed ?? entry!;
    },
  );
  const notes: string[] = [];
  if (later.count > 0)
    notes.push(
      `Kept the later job record or fencing token of ${later.describe('znode')}. A fenced value is written all the same.`,
    );
  if (renamed.count > 0)
    notes.push(`Kept ${renamed.describe('queue item')}. The source's item of that name is added under another.`);
  return { ...tree, notes };
}
