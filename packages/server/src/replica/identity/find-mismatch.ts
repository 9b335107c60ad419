import { compareZxid, formatZxid, sameZxid, ZXID_ZERO, type ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';

/**
 * A restore skips at least this many epochs, which is more than the lost end of the old log can
 * have used. Zxids and fencing tokens therefore keep increasing.
 */
export const RESTORE_EPOCHS = 65_536;

/** The reasons why two servers must not connect to each other. */
export type MismatchCode = 'OTHER_HISTORY' | 'TWO_HISTORIES' | 'MEMBERS_DIFFER' | 'LIMITS_DIFFER' | 'LEVEL_UNKNOWN';

/** A reason why two servers must not connect, with a message for the operator. */
export interface Mismatch {
  readonly code: MismatchCode;
  readonly message: string;
}

/** A server's id, together with what it reports in the handshake. */
export interface ServerInfo extends HandshakeInfo {
  readonly id: ServerId;
}

/**
 * Returns the first reason why two servers cannot be in one cluster, or undefined if there is none.
 * The check is symmetric, so both servers reach the same result.
 */
export function findMismatch(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  return (
    compareMembers(own, theirs) ??
    compareLevels(own, theirs) ??
    compareLimits(own, theirs) ??
    (own.logRecovered && theirs.logRecovered ? compareLogs(own, theirs) : undefined)
  );
}

/**
 * Compares the configured members, which count until a log has a member list. Only the ids matter,
 * because addresses can be changed one server at a time.
 */
function compareMembers(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  if (own.membersZxid !== undefined || theirs.membersZxid !== undefined) return undefined;
  const [here, there] = [own.members.join(', '), theirs.members.join(', ')];
  if (own.members.length === 0 || theirs.members.length === 0 || here === there) return undefined;
  return {
    code: 'MEMBERS_DIFFER',
    message: `server ${own.id} has the members ${here}, server ${theirs.id} has ${there}: configure the same member list on all servers`,
  };
}

function compareLevels(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  const older = own.levelMax < theirs.level ? own : theirs.levelMax < own.level ? theirs : undefined;
  if (older === undefined) return undefined;
  const newer = older === own ? theirs : own;
  return {
    code: 'LEVEL_UNKNOWN',
    message: `the cluster is at feature level ${newer.level}, but server ${older.id} runs release ${older.release}, which supports levels up to ${older.levelMax}: start server ${older.id} with release ${newer.release} or later`,
  };
}

/**
 * At feature level 0 the limits come from each server's options and must be equal. From level 1 on
 * they are replicated. An empty server that joins a cluster prepared for level 1 adopts the
 * cluster's limits, so it is exempt too.
 */
function compareLimits(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  if (own.level > 0 || theirs.level > 0) return undefined;
  if (own.levelPrepared !== theirs.levelPrepared && (own.empty || theirs.empty)) return undefined;
  for (const name of ['valueBytesMax', 'sessionsMax'] as const) {
    const [here, there] = [own.limits[name], theirs.limits[name]];
    if (here === there || here === 0 || there === 0) continue;
    return {
      code: 'LIMITS_DIFFER',
      message: `limits.${name} is ${here} on server ${own.id} and ${there} on server ${theirs.id}: this limit decides whether a write succeeds, so it must be the same on all servers`,
    };
  }
  return undefined;
}

function compareLogs(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  const { history } = own;
  const hasUuid = history !== undefined && theirs.history !== undefined;
  if (hasUuid && history !== theirs.history) return otherHistory(own, theirs);
  const epoch = forkedEpoch(own, theirs);
  if (epoch !== undefined) {
    return {
      code: 'TWO_HISTORIES',
      message: `the logs have forked: epoch ${epoch} was started twice, and server ${own.id} has one version up to zxid ${endOf(own)}, server ${theirs.id} another up to ${endOf(theirs)}. Keep both data directories, since each may hold writes that the other lacks`,
    };
  }
  if (hasUuid || (history === undefined && theirs.history === undefined)) return undefined;
  const [named, withoutUuid] = history === undefined ? [theirs, own] : [own, theirs];
  return belongsTo(withoutUuid, named) ? undefined : otherHistory(own, theirs);
}

/**
 * Whether a server without a cluster UUID may join a server that has one. It may if it is empty,
 * has stored that UUID as a candidate, shares a recent state, or shares an epoch with the same
 * start time. It also may if it has committed nothing, since its log is then truncated, unless a
 * later epoch would let it win an election.
 */
function belongsTo(withoutUuid: ServerInfo, named: ServerInfo): boolean {
  if (withoutUuid.empty || withoutUuid.candidate === named.history || sharesState(withoutUuid, named)) return true;
  if (compareZxid(withoutUuid.committed, ZXID_ZERO) === 0 && withoutUuid.currentEpoch <= named.currentEpoch)
    return true;
  return withoutUuid.epochs.some(({ epoch, timeMs }) => {
    const other = named.epochs.find((mark) => mark.epoch === epoch);
    return timeMs > 0 && other?.timeMs === timeMs;
  });
}

/**
 * Whether a server without a cluster UUID has the data of `named`: both have the same digest at the
 * newest zxid for which both have one. A digest covers the time of the last write, so two clusters
 * differ even if they received the same writes.
 *
 * A copy of a directory that continued as another cluster shares the states from before the copy.
 * So the zxid must be in the server's current epoch. If that epoch has no write, the epoch of its
 * last write suffices, unless a later current epoch would let the server win an election.
 */
export function sharesState(withoutUuid: HandshakeInfo, named: HandshakeInfo): boolean {
  const { currentEpoch, committed } = withoutUuid;
  const isRecent = (epoch: number): boolean =>
    epoch === currentEpoch || (epoch === committed.epoch && currentEpoch <= named.currentEpoch);
  for (const { zxid, digest } of withoutUuid.digests.toReversed()) {
    const other = named.digests.find((point) => sameZxid(point.zxid, zxid));
    if (other !== undefined) return other.digest === digest && isRecent(zxid.epoch);
  }
  return false;
}

function forkedEpoch(own: ServerInfo, theirs: ServerInfo): number | undefined {
  const others = new Map(theirs.epochs.map((mark) => [mark.epoch, mark]));
  return own.epochs.find(({ epoch, leader, timeMs }) => {
    const other = others.get(epoch);
    if (other === undefined) return false;
    return leader !== other.leader || (timeMs > 0 && other.timeMs > 0 && timeMs !== other.timeMs);
  })?.epoch;
}

function otherHistory(own: ServerInfo, theirs: ServerInfo): Mismatch {
  const name = ({ history }: ServerInfo): string =>
    history === undefined ? 'data without a cluster UUID' : describeUuid(history);
  return {
    code: 'OTHER_HISTORY',
    message: `server ${own.id} holds ${name(own)} up to ${endOf(own)}, server ${theirs.id} holds ${name(theirs)} up to ${endOf(theirs)}: ${adviceFor(own, theirs)}`,
  };
}

/**
 * Whether the cluster of a restored server may have served clients. A member that has the UUID but
 * no member list yet cannot tell, and does not report `isRestoring` either.
 */
export function isRestoreFinished({ isRestoring, serving, logRecovered, membersZxid }: HandshakeInfo): boolean {
  return !isRestoring && (serving || (logRecovered && membersZxid !== undefined));
}

/** The two ways to continue if the original cluster has served beside an unfinished restore. */
export function abandonedRestoreAdvice(restored: ServerId): string {
  return `To keep all writes, ${resyncSteps(restored)}; do the same on any other server with the restored data. To restore anyway and lose the original cluster's later writes, stop all servers and repeat the restore`;
}

function resyncSteps(id: ServerId): string {
  return `stop server ${id}, move its data directory away, and start it with initialClusterState "existing"`;
}

/** Tells the operator which server to fix, and which writes that loses. */
function adviceFor(own: ServerInfo, theirs: ServerInfo): string {
  const restored = laterRestored(own, theirs);
  if (restored === undefined) {
    return 'the data of one of them is from another cluster. If only a minority of the servers has the data that you need, stop all servers and run "zkl-server restore" with that data. Otherwise start the server that has the wrong data with an empty data directory, and keep its old directory in case data is missing';
  }
  const old = restored === own ? theirs : own;
  if (restored.parent === undefined && old.history !== undefined)
    return `server ${restored.id} holds a copy or an import, which is a separate cluster. Give each cluster its own addresses; neither needs a change of its data`;
  const found = `server ${restored.id} has the restored data, and server ${old.id} does not`;
  if (isRestoreFinished(restored))
    return `${found}. To join the restored cluster, ${resyncSteps(old.id)}. Keep that directory, since it may hold writes that the restored data lacks`;
  if (old.serving) return `${found}, but is serving. ${abandonedRestoreAdvice(restored.id)}`;
  return `${found}. To continue the restore and lose the writes that it lacks, ${resyncSteps(old.id)}. To abandon the restore, do that with server ${restored.id} instead`;
}

/** The server that was restored more recently. Without a parent UUID, the epochs show that. */
function laterRestored(own: ServerInfo, theirs: ServerInfo): ServerInfo | undefined {
  if (own.parent !== undefined && own.parent === theirs.history) return own;
  if (theirs.parent !== undefined && theirs.parent === own.history) return theirs;
  const restoresOf = ({ committed }: ServerInfo): number => Math.floor(committed.epoch / RESTORE_EPOCHS);
  if (own.empty || theirs.empty || restoresOf(own) === restoresOf(theirs)) return undefined;
  return restoresOf(own) > restoresOf(theirs) ? own : theirs;
}

/** Names a cluster UUID in a message. Eight hex digits are enough to tell two apart. */
export function describeUuid(history: string): string {
  return `cluster UUID ${history.slice(0, 8)}`;
}

function endOf({ committed }: ServerInfo): string {
  return formatZxid(committed);
}
