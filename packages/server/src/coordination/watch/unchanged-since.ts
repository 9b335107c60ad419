import { compareZxid, type Zxid } from '@zkl/consensus';
import type { Stat } from '@zkl/wire';
import type { SnapshotState } from './scope-snapshot.ts';
import { parentOf, TYPE_BITS, type WatchSpec } from './watch-spec.ts';

type Tree = Pick<SnapshotState, 'exists'>;

/**
 * Whether the zxids in a znode's stat prove that the watch has no event after `zxid`. False means
 * that only the change history can tell.
 *
 * This reads no change, so a lock waiter's watch starts at once however many writes it is behind.
 */
export function isUnchangedSince(tree: Tree, spec: WatchSpec, zxid: Zxid): boolean {
  const latest = latestEventBound(tree, spec);
  return latest !== undefined && compareZxid(latest, zxid) <= 0;
}

/** A zxid that no event of the watch is later than, if a stat provides one. */
function latestEventBound(tree: Tree, { scope, path, types }: WatchSpec): Zxid | undefined {
  const stat = statOf(tree, path);
  // A znode's pzxid starts as its czxid, and advances when a child is created or deleted.
  if (stat === undefined) return statOf(tree, parentOf(path) ?? path)?.pzxid;
  const reportsSets = (types & TYPE_BITS.set) !== 0;
  if (scope === 'node') return reportsSets ? stat.mzxid : stat.czxid;
  return scope === 'children' && !reportsSets ? stat.pzxid : undefined;
}

function statOf(tree: Tree, path: string): Stat | undefined {
  const answer = tree.exists(path);
  return answer.kind === 'exists' ? answer.stat : undefined;
}
