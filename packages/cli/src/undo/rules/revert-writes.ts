/** `undo --to` and `--by`: takes back some writes, and leaves all others. */
import { isBareContainer, type UndoPolicy } from '@zkl/client-sdk/internal/tools';
import { type Entry, isSameData } from '../../transfer/subtree-entry.ts';
import { type Change, type DecisionContext, decide, type Decision, type Versions } from './decide-znode-state.ts';
import { isSelected, type Selection } from '../selected-writes.ts';

/** What happens to one znode, and from which of its versions that follows. */
export interface Reverted {
  readonly decision: Decision;
  readonly versions: Versions;
}

/** Like `decide`, but only the selected changes are taken back. */
export function revert(
  selection: Selection,
  policy: UndoPolicy,
  all: Versions,
  circumstances: DecisionContext,
): Reverted {
  const { changes, now, isNamed } = all;
  const start = changes.findIndex((change) => isSelected(selection, change));
  // A holder may have read the value that goes back, so its token is raised as in any `undo`.
  const isToken = policy.kind === 'latest' && policy.superseding !== undefined && all.parentWrongSince !== undefined;
  if (start < 0 && !isToken) return { decision: unchanged(all), versions: { ...all, past: undefined, changes: [] } };
  /** Whether a plain `undo` would take back this change, which is not selected. */
  const isOfOthers = (change: Change): boolean => {
    if (isSelected(selection, change) || isCleanup(change)) return false;
    // Such as the parent that a lock has created again. It has no value to lose.
    if (now !== undefined && isBareContainer(now) && change.type === 'created' && change === changes.at(-1))
      return false;
    const attribution = circumstances.attributionOf(change);
    return attribution === 'other' || (attribution === 'unknown' && isNamed);
  };
  const earlier = changes.findLastIndex((change, index) => index < start && isOfOthers(change));
  const later = changes.slice(earlier + 1);
  const versions = earlier < 0 ? all : { ...all, past: stateBefore(later, now), changes: later };
  const decision = decide(policy, versions, circumstances);
  // An earlier `undo` is another client too, but it has left nothing to do.
  if (!later.some(isOfOthers) || !isChange(decision, now)) return { decision, versions };
  // Libraries differ in whether the parents that they create again are null or empty.
  const isEmpty = (entry: Entry | undefined): boolean => entry !== undefined && !entry.data?.length;
  const isBack = decision.isOptional !== true && isEmpty(decision.entry) && isEmpty(now);
  return { decision: { entry: now, remarks: isBack ? [] : ['overwritten'] }, versions };
}

/** A container that the servers have deleted since must return with a child that does. */
function unchanged({ now, past, changes }: Versions): Decision {
  const last = changes.at(-1);
  if (now !== undefined) return { entry: now };
  return { entry: last === undefined ? past : isCleanup(last) ? last.deleted : undefined, isOptional: true };
}

/** Whether the servers have deleted a container or a TTL znode. */
function isCleanup({ author, deleted, isExpiry }: Change): boolean {
  return author === 0n && (isExpiry || deleted?.container === true);
}

function stateBefore(changes: readonly Change[], now: Entry | undefined): Entry | undefined {
  const { type, before } = changes[0]!;
  const znode = changes.find(({ deleted }) => deleted)?.deleted ?? now;
  return type === 'created' ? undefined : znode && { ...znode, data: before };
}

function isChange({ entry, isOptional }: Decision, now: Entry | undefined): boolean {
  if (entry === undefined || isOptional === true) return now !== undefined && !isBareContainer(now);
  return now === undefined || !isSameData(entry, now);
}
