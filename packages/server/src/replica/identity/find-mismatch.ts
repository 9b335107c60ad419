import { compareZxid, formatZxid, ZXID_ZERO, type ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/handshake-info.js';

/** A restore skips so many epochs: more than the lost part of a history can have had. */
export const RESTORE_EPOCHS = 65_536;

/** Why two servers must have nothing to do with each other. */
export type MismatchCode = 'OTHER_HISTORY' | 'TWO_HISTORIES' | 'MEMBERS_DIFFER' | 'LIMITS_DIFFER' | 'LEVEL_UNKNOWN';

/** A difference, in words for the one that judges. */
export interface Mismatch {
  readonly code: MismatchCode;
  readonly message: string;
}

/** A server and what it says of itself. */
export interface ServerInfo extends HandshakeInfo {
  readonly id: ServerId;
}

/**
 * Whether two servers belong together: undefined, or the first thing in which they differ. Both sides
 * come to the same end.
 */
export function findMismatch(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  return (
    compareMembers(own, theirs) ??
    compareLevels(own, theirs) ??
    compareLimits(own, theirs) ??
    (own.logRecovered && theirs.logRecovered ? comparePasts(own, theirs) : undefined)
  );
}

/** Ids alone: addresses may differ, and change server by server. */
function compareMembers(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  const [here, there] = [own.members.join(', '), theirs.members.join(', ')];
  if (own.members.length === 0 || theirs.members.length === 0 || here === there) return undefined;
  return {
    code: 'MEMBERS_DIFFER',
    message: `server ${own.id} has the members ${here}, server ${theirs.id} has ${there}: give all servers the same list of members`,
  };
}

function compareLevels(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  const older = own.levelMax < theirs.level ? own : theirs.levelMax < own.level ? theirs : undefined;
  if (older === undefined) return undefined;
  const newer = older === own ? theirs : own;
  return {
    code: 'LEVEL_UNKNOWN',
    message: `the cluster is at level ${newer.level}, and release ${older.release} of server ${older.id} knows levels up to ${older.levelMax}: start server ${older.id} with release ${newer.release} or a later one`,
  };
}

/**
 * From level 1 on limits are part of the state, and options no longer decide anything. An empty
 * server takes over what the log of a cluster that is prepared for it was written with.
 */
function compareLimits(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  if (own.level > 0 || theirs.level > 0) return undefined;
  if (own.levelPrepared !== theirs.levelPrepared && (own.empty || theirs.empty)) return undefined;
  for (const name of ['valueBytesMax', 'sessionsMax'] as const) {
    const [here, there] = [own.limits[name], theirs.limits[name]];
    if (here === there || here === 0 || there === 0) continue;
    return {
      code: 'LIMITS_DIFFER',
      message: `limits.${name} is ${here} on server ${own.id} and ${there} on server ${theirs.id}: it decides what becomes of a write, so give all servers the same`,
    };
  }
  return undefined;
}

function comparePasts(own: ServerInfo, theirs: ServerInfo): Mismatch | undefined {
  const { history } = own;
  const isNamed = history !== undefined && theirs.history !== undefined;
  if (isNamed && history !== theirs.history) return otherHistory(own, theirs);
  const epoch = epochOfTwoBeginnings(own, theirs);
  if (epoch !== undefined) {
    return {
      code: 'TWO_HISTORIES',
      message: `epoch ${epoch} began twice: server ${own.id} has one history up to ${endOf(own)}, server ${theirs.id} another one up to ${endOf(theirs)}. Keep both folders: each may hold writes that the other lacks`,
    };
  }
  if (isNamed || (history === undefined && theirs.history === undefined)) return undefined;
  const [named, nameless] = history === undefined ? [theirs, own] : [own, theirs];
  return belongsTo(nameless, named) ? undefined : otherHistory(own, theirs);
}

/**
 * A server without an id belongs to a history that has one when it has nothing to lose, or proof.
 * One that knows of nothing committed has no past to differ in, and its tail is cut; but it must not
 * win an election by a later epoch.
 */
function belongsTo(nameless: ServerInfo, named: ServerInfo): boolean {
  if (nameless.empty || nameless.candidate === named.history) return true;
  if (compareZxid(nameless.committed, ZXID_ZERO) === 0 && nameless.currentEpoch <= named.currentEpoch) return true;
  return nameless.epochs.some(({ epoch, timeMs }) => {
    const other = named.epochs.find((mark) => mark.epoch === epoch);
    return timeMs > 0 && other?.timeMs === timeMs;
  });
}

function epochOfTwoBeginnings(own: ServerInfo, theirs: ServerInfo): number | undefined {
  const others = new Map(theirs.epochs.map((mark) => [mark.epoch, mark]));
  return own.epochs.find(({ epoch, leader, timeMs }) => {
    const other = others.get(epoch);
    if (other === undefined) return false;
    return leader !== other.leader || (timeMs > 0 && other.timeMs > 0 && timeMs !== other.timeMs);
  })?.epoch;
}

function otherHistory(own: ServerInfo, theirs: ServerInfo): Mismatch {
  const name = ({ history }: ServerInfo): string =>
    history === undefined ? 'a history without an id' : nameOf(history);
  return {
    code: 'OTHER_HISTORY',
    message: `server ${own.id} holds ${name(own)} up to ${endOf(own)}, server ${theirs.id} holds ${name(theirs)} up to ${endOf(theirs)}: ${adviceFor(own, theirs)}`,
  };
}

/** The epochs tell which history has more restores behind it, also where no parent is named. */
function adviceFor(own: ServerInfo, theirs: ServerInfo): string {
  const restoresOf = ({ committed }: ServerInfo): number => Math.floor(committed.epoch / RESTORE_EPOCHS);
  if (own.empty || theirs.empty || restoresOf(own) === restoresOf(theirs)) {
    return 'the data of one of them are not of this cluster. Start the one that does not belong here with an empty data folder, and keep the old one if data are missed';
  }
  const [restored, old] = restoresOf(own) > restoresOf(theirs) ? [own, theirs] : [theirs, own];
  // Old servers that serve have granted locks since the restore has waited.
  const steps = old.serving
    ? `stop all servers, move the data folders of the others away, and run the restore on server ${restored.id} again`
    : `stop server ${old.id}, move its data folder away, and start it again`;
  return `server ${restored.id} has the restored data, and server ${old.id} has not. To go on with the restore, ${steps}`;
}

/** The beginning of an id, which is enough to tell two apart. */
export function nameOf(history: string): string {
  return `history ${history.slice(0, 8)}`;
}

function endOf({ committed }: ServerInfo): string {
  return formatZxid(committed);
}
