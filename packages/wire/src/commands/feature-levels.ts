import { KINDS_BY_NUMBER } from './command-kinds.ts';

/**
 * The release that introduced each *feature level*. During a rolling upgrade, all servers must
 * still apply the log identically, so the feature level determines what the log and snapshots may
 * contain. A cluster moves to the next level once all its servers support it, and never moves back.
 *
 * - Level 0 (0.1.0): all commands up to kind 22, and snapshot format 3. Also raiseLevel, planLevel
 *   and nameHistory, which leave the digest of this level unchanged.
 * - Level 1 (0.2.0): limits and the cluster UUID as part of the state, setLimits, and snapshot
 *   format 4.
 * - Level 2 (0.2.0): the `as` prefix, and the caller of each client id as part of the state.
 * - Level 3 (0.3.0): members blocks in the log, and the member list in snapshots. Also
 *   createWithParents and put.
 * - Level 4 (0.3.0): guarded writes, setAcl and sessionAttach, and ACLs and attachment numbers as
 *   part of the state.
 * - Level 5 (0.4.0): sessionsCheckpoint, the idle time of sessions as part of the state, and data
 *   incarnations in member lists. Also advanceSequence, and paths of more than 4,096 bytes.
 * - Level 6 (0.7.0): the state's time follows the leader's clock when that goes back.
 * - Level 7 (0.10.0): implicit containers.
 * - Level 8 (0.14.0): the `keepsQuotas` prefix, put with a TTL, createWithContainers, and lasting
 *   values.
 */
export const LEVEL_RELEASES: readonly string[] = [
  '0.1.0',
  '0.2.0',
  '0.2.0',
  '0.3.0',
  '0.3.0',
  '0.4.0',
  '0.7.0',
  '0.10.0',
  '0.14.0',
];

/** From this feature level on, a client id belongs to the caller that used it first. */
export const LEVEL_OF_CALLERS = 2;

/**
 * From this feature level on, the members of a cluster may change. Below it, servers count quorums
 * by their configured members.
 */
export const LEVEL_OF_MEMBERS = 3;

/** From this feature level on, a cluster can serve ZooKeeper's clients. */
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
 * From this feature level on, a write gets the leader's clock as it is. Below it, a write gets the
 * latest time of any block so far.
 */
export const LEVEL_OF_CLOCK_STEPS = 6;

/** From this feature level on, the marker of `implicit-containers.ts` takes effect. */
export const LEVEL_OF_IMPLICIT_CONTAINERS = 7;

/** From this feature level on, a write may have the prefix of `quota-guard-prefix.ts`. */
export const LEVEL_OF_KEPT_QUOTAS = 8;

/**
 * From this feature level on, a put without a TTL refuses an ephemeral or TTL znode, and a
 * container from an earlier level keeps a value that a caller has set.
 */
export const LEVEL_OF_LASTING_VALUES = 8;

/** From this feature level on, snapshots store the cluster UUID and the limits. */
export const LEVEL_OF_RULES = 1;

/** The highest feature level that this release supports. */
export const LEVEL_MAX = LEVEL_RELEASES.length - 1;

/**
 * Returns the feature level that a cluster needs before its log may contain this kind of command.
 * Returns undefined for a kind that this release does not know, and so must not propose.
 */
export function levelOfKind(kind: number): number | undefined {
  return KINDS_BY_NUMBER[kind]?.level;
}
