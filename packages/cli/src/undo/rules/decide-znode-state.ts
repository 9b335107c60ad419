/**
 * Decides what one znode is to be after `undo`. The application's data goes back in time. A znode
 * of a recipe does not, because an old fencing token admits a stale holder, and an old job record
 * or queue item repeats work: only the changes that its recipe has not made are taken back.
 */
import {
  type Attribution,
  type ChangeContext,
  isBareContainer,
  type KeepLatest,
  type UndoPolicy,
  type ZnodeValue,
  type ZnodeChange,
} from '@zkl/client-sdk/internal/tools';
import type { Entry } from '../../transfer/subtree-entry.ts';
import type { Remark } from './znode-warnings.ts';

/** A change that the servers remember. */
export interface Change extends ZnodeChange {
  readonly zxid: bigint;
  /** The session or the hash of the client id that has made it, or 0. */
  readonly author: bigint;
  /** For a deletion: the znode as it was then. */
  readonly deleted: Entry | undefined;
}

/** All that is known about one path. */
export interface Versions {
  /** Absolute. */
  readonly path: string;
  readonly past?: Entry | undefined;
  readonly now?: Entry | undefined;
  /** Those since the earlier state, oldest first. */
  readonly changes: readonly Change[];
  /** The user has named this path, and so takes a doubtful change of it for a mistake. */
  readonly isNamed: boolean;
  /** It exists, and its sequence counter would be lost with it. */
  readonly hasCounter?: boolean;
  /** The zxid since which its parent has had a value that `undo` replaces. */
  readonly parentWrongSince?: bigint | undefined;
}

/** What is the same for all paths. */
export interface DecisionContext {
  readonly presentZxid: bigint;
  /** The changes between these zxids, directly after the earlier state, are unknown. */
  readonly gap: { readonly after: bigint; readonly until: bigint } | undefined;
  readonly attributionOf: ChangeContext['attributionOf'];
}

export interface Decision {
  /** Without it, neither the znode nor a descendant can be written. */
  readonly entry?: Entry | undefined;
  /** It is in the target only if a descendant is. */
  readonly isOptional?: boolean;
  /** What returns at the path of a sibling, which is absolute. */
  readonly moved?: readonly { readonly path: string; readonly data: ZnodeValue }[];
  readonly remarks?: Iterable<Remark>;
}

export function decide(policy: UndoPolicy, versions: Versions, circumstances: DecisionContext): Decision {
  if (policy.kind === 'never') return { entry: versions.now };
  return policy.kind === 'rewind' ? rewind(versions) : keepLatest(policy, versions, circumstances);
}

/** The answer of a policy, or else the usual one. */
export function attributionOf(policy: KeepLatest, change: ZnodeChange, context: ChangeContext): Attribution {
  return policy.attributionOf?.(change, context) ?? (change.type === 'created' || change.isExpiry ? 'recipe' : 'other');
}

export function isSameValue(a: ZnodeValue, b: ZnodeValue): boolean {
  return a && b ? Buffer.compare(a, b) === 0 : a === b;
}

const valueOf = (entry: Entry | undefined): ZnodeValue => entry && (entry.data ?? null);
const lastDeleted = ({ changes }: Versions): Entry | undefined => changes.findLast(({ deleted }) => deleted)?.deleted;

/** A bare container is no data: it is neither restored nor deleted for its own sake. */
function rewind(versions: Versions): Decision {
  const { past, now, hasCounter } = versions;
  if (past !== undefined && !isBareContainer(past)) return { entry: past };
  if (now !== undefined && isBareContainer(now)) return { entry: now };
  if (now !== undefined && past !== undefined) return { entry: { ...now, data: past.data } };
  const entry = now ?? past ?? lastDeleted(versions);
  if (entry === undefined || hasCounter !== true || isBareContainer(entry)) return { entry, isOptional: true };
  return { entry, remarks: ['counter'] };
}

/** Replays the changes that stay, on top of the earlier state. */
function keepLatest(policy: KeepLatest, versions: Versions, circumstances: DecisionContext): Decision {
  const { path, past, now, isNamed, parentWrongSince } = versions;
  const { presentZxid } = circumstances;
  const start = afterGap(policy, versions, circumstances);
  const remarks = new Set<Remark>(start.isLost ? ['forgotten'] : []);
  const moved: { path: string; data: ZnodeValue }[] = [];
  let { kept } = start;
  let isEarlier = past !== undefined;
  /** The last change that is attributed to nobody, unless a later one has settled the matter. */
  let doubtful: Change | undefined;
  for (const change of versions.changes) {
    const { type, before, after } = change;
    // Such as the write of an earlier `undo`.
    if (type !== 'deleted' && isSameValue(after, kept)) continue;
    let attribution = attributionOf(policy, change, {
      kept,
      isEarlier,
      isNamed,
      attributionOf: circumstances.attributionOf,
    });
    if (attribution === 'unknown' && type === 'deleted' && isNamed) attribution = 'other';
    if (attribution === 'other' && kept !== undefined) {
      if (type !== 'deleted') continue;
      const revived = policy.afterDeletion?.(kept);
      if (revived !== undefined && now === undefined) remarks.add('droppedRun');
      kept = revived ?? kept;
      if (policy.returnsAt === undefined) continue;
      moved.push({ path: policy.returnsAt(path, change.zxid), data: kept });
    } else if (attribution === 'unknown') doubtful = change;
    else {
      const usesValue = type === 'deleted' ? policy.returnsAt !== undefined : policy.value !== 'independent';
      const wasRight = isSameValue(before, kept) && doubtful?.type !== 'set';
      if (usesValue && kept !== undefined && !wasRight) remarks.add('diverged');
      if (attribution === 'presumed') remarks.add('presumed');
      else if (attribution === 'recipe' && change.followsEphemeral) remarks.add('acknowledged');
      if (doubtful && (!doubtful.deleted || isSameValue(after, doubtful.before))) doubtful = undefined;
    }
    kept = after;
    isEarlier &&= type === 'set';
  }
  // It may be newer than the listed changes.
  if (kept === undefined) kept = valueOf(now);
  if (doubtful?.deleted) remarks.add('unknownDeletion');
  else if (doubtful !== undefined && !isSameValue(kept, valueOf(past))) remarks.add('unknownValue');
  const isUsedSince = (zxid: bigint): boolean =>
    versions.changes.some((each) => each.zxid >= zxid && circumstances.attributionOf(each) === 'recipe');
  // A holder that has read the wrong value would overwrite the right one.
  const hasStaleReader = parentWrongSince !== undefined && isUsedSince(parentWrongSince + 1n);
  const raised = hasStaleReader ? policy.superseding?.(kept, presentZxid, presentZxid) : undefined;
  if (raised === undefined && policy.superseding && parentWrongSince !== undefined && isUsedSince(parentWrongSince))
    remarks.add('admitted');
  if (raised !== undefined || (start.isRaised && kept === start.kept)) remarks.add('raised');
  else if (remarks.size === 0 && now !== undefined && !isSameValue(kept, valueOf(past)))
    remarks.add(policy.isOverlay ? 'fenced' : 'newer');
  const znode = now ?? lastDeleted(versions) ?? past;
  if (kept !== undefined) return { entry: znode && { ...znode, data: raised ?? kept }, moved, remarks };
  const entry = start.isLost && policy.ifForgotten === 'empty' ? znode && { ...znode, data: null } : undefined;
  return { entry, isOptional: true, moved, remarks };
}

/** A znode's state before its known changes. `isLost`: its recipe's last state is unknown. */
function afterGap(
  policy: KeepLatest,
  { path, past, now, changes, isNamed }: Versions,
  circumstances: DecisionContext,
): { readonly kept: ZnodeValue; readonly isLost?: boolean; readonly isRaised?: boolean } {
  const { gap, presentZxid } = circumstances;
  const before = valueOf(past);
  if (gap === undefined) return { kept: before };
  const [first] = changes;
  const after = first ? first.before : valueOf(now);
  if (before === undefined) return { kept: after };
  const isFixed = policy.value === 'fixed';
  const czxid = changes.some(({ deleted }) => deleted) ? undefined : now?.czxid;
  const isSameZnode = after !== undefined && (czxid === undefined ? !isFixed : czxid <= gap.after);
  if ((isFixed || isSameZnode) && isSameValue(before, after)) return { kept: before };
  const zxid = first ? undefined : now?.mzxid;
  const unlisted = { zxid, next: first, write: [], followsEphemeral: false, isExpiry: false, extent: undefined };
  const context = { attributionOf: circumstances.attributionOf, isEarlier: true, isNamed };
  const attributionAfter = (kept: ZnodeValue): Attribution =>
    attributionOf(policy, { type: 'set', path, before, after, ...unlisted }, { ...context, kept });
  if (isFixed && isSameZnode && attributionAfter(before) !== 'unknown') return { kept: before };
  if (isSameZnode && attributionAfter(before) === 'recipe') return { kept: after };
  const raised = policy.superseding?.(before, gap.until, presentZxid);
  if (raised !== undefined)
    return attributionAfter(raised) === 'recipe' ? { kept: after } : { kept: raised, isRaised: true };
  const stays = after !== undefined && (policy.value !== 'independent' || attributionAfter(before) !== 'other');
  return {
    kept: stays ? after : after !== undefined || policy.ifForgotten === 'earlier' ? before : undefined,
    isLost: true,
  };
}
