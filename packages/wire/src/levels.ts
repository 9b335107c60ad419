import * as k from './command-reader.js';
import { KIND_NAME_HISTORY, KIND_PLAN_LEVEL, KIND_RAISE_LEVEL, KIND_SET_LIMITS } from './rule-commands.js';

/**
 * A *level* says what may stand in the log and in snapshots. A cluster rises to the next one when all of
 * its servers know it, and never goes back.
 *
 * | level | release | brings |
 * |---|---|---|
 * | 0 | 0.1.0 | all commands up to kind 22, snapshot format 3; raiseLevel, planLevel and nameHistory, which release 0.1 takes for empty writes |
 * | 1 | 0.2.0 | limits and the id of the history as part of the state, setLimits, snapshot format 4 |
 * | 2 | 0.2.0 | `as`, and the callers of client ids as part of the state |
 */
export const LEVEL_RELEASES: readonly string[] = ['0.1.0', '0.2.0', '0.2.0'];

/** From this level on a client id belongs to the caller that used it first. */
export const LEVEL_OF_CALLERS = 2;

/** A cluster that enforces no policy has no use for more, and does not rise beyond this. */
export const LEVEL_WITHOUT_POLICY = 1;

/** The highest level that this release knows. */
export const LEVEL_MAX = LEVEL_RELEASES.length - 1;

/**
 * The kinds of command that each level brings. Those that are operations of a transaction alone are
 * malformed commands at every level.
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
];

const LEVEL_OF_KIND: readonly (number | undefined)[] = Array.from({ length: k.KIND_MASK + 1 }, (_, kind) => {
  const level = KINDS_OF_LEVELS.findIndex((kinds) => kinds.includes(kind));
  return level < 0 ? undefined : level;
});

/**
 * The level that a cluster must have before a command of this kind may stand in its log; undefined
 * for a kind that this release does not know, and so must not propose.
 */
export function levelOfKind(kind: number): number | undefined {
  return LEVEL_OF_KIND[kind];
}
