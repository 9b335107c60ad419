import type { NodeCheckerFactory } from '../checker.js';
import { durableIsFound } from './durable-is-found.js';
import { durableOnQuorum } from './durable-on-quorum.js';
import { electableHasCommits } from './electable-has-commits.js';
import { exactlyOnce } from './exactly-once.js';
import { linearizableHistory } from './linearizable-history.js';
import { memberListsMatchLog } from './member-lists-match-log.js';
import { oneHistory } from './one-history.js';
import { oneLeader } from './one-leader.js';
import { readsAreHistory } from './reads-are-history.js';
import { votersChangeJointly } from './voters-change-jointly.js';

/**
 * The checkers of every property that a simulation of consensus nodes must satisfy.
 *
 * In addition, `NodeServer` lets a process exit on its own only because of a disk problem.
 * `NodeCluster` requires that, 30 simulated seconds after the faults stop, all servers agree and
 * are voters, and every key can be read and written.
 */
export const ALL_NODE_CHECKERS: readonly NodeCheckerFactory[] = [
  oneLeader,
  oneHistory,
  durableOnQuorum,
  durableIsFound,
  electableHasCommits,
  memberListsMatchLog,
  votersChangeJointly,
  exactlyOnce,
  readsAreHistory,
  linearizableHistory,
];
