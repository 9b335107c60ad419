import type { NodeCheckerFactory } from '../checker.ts';
import { durableIsFound } from './durable-is-found.ts';
import { durableOnQuorum } from './durable-on-quorum.ts';
import { electableHasCommits } from './electable-has-commits.ts';
import { exactlyOnce } from './exactly-once.ts';
import { linearizableHistory } from './linearizable-history.ts';
import { memberListsMatchLog } from './member-lists-match-log.ts';
import { oneHistory } from './one-history.ts';
import { oneLeader } from './one-leader.ts';
import { readsAreHistory } from './reads-are-history.ts';
import { votersChangeJointly } from './voters-change-jointly.ts';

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
