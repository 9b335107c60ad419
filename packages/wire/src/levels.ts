import * as k from './command-layout.js';
import { KIND_NAME_HISTORY, KIND_PLAN_LEVEL, KIND_RAISE_LEVEL, KIND_SET_LIMITS } from './rule-commands.js';

/**
 * The release that introduced each *feature level*. During a rolling upgrade, all servers must
 * still apply the log identically, so the feature level determines what the log and snapshots may
 * contain. A cluster moves to the next level once all its servers support it, and never moves back.
 *
 * - Level 0 (0.1.0): all commands up to kind 22, and snapshot format 3. Also raiseLevel, planLevel
 *   and nameHistory, which release 0.1 treats as empty writes.
 * - Level 1 (0.2.0): limits and the cluster UUID as part of the state, setLimits, and snapshot
 *   format 4.
 * - Level 2 (0.2.0): the `as` prefix, and the caller of each client id as part of the state.
 * - Level 3 (0.3.0): members blocks in the log, and the member list in snapshots. Also
 *   createWithParents and put.
 * - Level 4 (0.3.0): guarded writes, setAcl and sessionAttach, and ACLs and attachment numbers as
 *   part of the state.
 * - Level 5 (0.4.0): sessionsCheckpoint, the idle time of sessions as part of the state, and data
 *   incarnations in member lists. Also advanceSequence, and paths of more than 4,096 bytes.
 */
export const LEVEL_RELEASES: readonly string[] = ['0.1.0', '0.2.0', '0.2.0', '0.3.0', '0.3.0', '0.4.0'];

/** From this feature level on, a client id belongs to the caller that used it first. */
export const LEVEL_OF_CALLERS = 2;

/**
 * From this feature level on, the members of a cluster may change. Earlier releases would ignore a
 * member list in the log, and count quorums by their configured members.
 */
export const LEVEL_OF_MEMBERS = 3;

/**
 * From this feature level on, a cluster can serve ZooKeeper's clients. It is a goal of its own
 * only if the servers are configured for them.
 */
export const LEVEL_OF_ZOOKEEPER = 4;

/** From this feature level on, a transaction may have `advanceSequence` steps. */
export const LEVEL_OF_SEQUENCES = 5;

/** From this feature level on, a write may have a path longer than SHORT_PATH_BYTES_MAX. */
export const LEVEL_OF_LONG_PATHS = 5;

/** From this feature level on, sessions, client ids and stored replies have a reserve on top. */
export const LEVEL_OF_RESERVES = 5;

/**
 * From this feature level on, the log has checkpoints of idle sessions, and a member list records
 * which data directory holds each id.
 */
export const LEVEL_OF_CHECKPOINTS = 5;

/**
 * The feature level that a cluster without an enforced access policy moves to while one of its
 * members runs release 0.2.
 */
export const LEVEL_WITHOUT_POLICY = 1;

/** The highest feature level that this release supports. */
export const LEVEL_MAX = LEVEL_RELEASES.length - 1;

/**
 * The command kinds that each level adds. Kinds that are valid only inside a transaction are
 * malformed as standalone commands at every level.
 */
const KINDS_OF_LEVELS: readonly (readonly number[])[] = [
  [
    ...[k.KIND_CREATE, k.KIND_SET, k.KIND_DELETE, k.KIND_DELETE_RECURSIVE, k.KIND_TRANSACTION, k.KIND_SET_QUOTA],
    ...[k.KIND_REAP, k.KIND_CHECK, k.KIND_CHECK_ABSENT, k.KIND_GET, k.KIND_EXISTS],
    ...[k.KIND_REGISTER_WRITE, k.KIND_REGISTER_GUESS],
    ...[k.KIND_SESSION_OPEN, k.KIND_SESSION_CLOSE, k.KIND_SESSIONS_EXPIRE],
    ...[KIND_RAISE_LEVEL, KIND_PLAN_LEVEL, KIND_NAME_HISTORY],
  ],
  [KIND_SET_LIMITS],
  [k.KIND_AS],
  [k.KIND_CREATE_WITH_PARENTS, k.KIND_PUT],
  [k.KIND_GUARDED, k.KIND_SET_ACL, k.KIND_SESSION_ATTACH],
  [k.KIND_SESSIONS_CHECKPOINT, k.KIND_ADVANCE_SEQUENCE],
];

const LEVEL_OF_KIND: readonly (number | undefined)[] = Array.from({ length: k.KIND_MASK + 1 }, (_, kind) => {
  const level = KINDS_OF_LEVELS.findIndex((kinds) => kinds.includes(kind));
  return level < 0 ? undefined : level;
});

/**
 * Returns the feature level that a cluster needs before its log may contain this kind of command.
 * Returns undefined for a kind that this release does not know, and so must not propose.
 */
export function levelOfKind(kind: number): number | undefined {
  return LEVEL_OF_KIND[kind];
}
