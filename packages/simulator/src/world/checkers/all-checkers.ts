import type { WorldCheckerFactory } from '../checker.ts';
import { answersAreHistory } from './answers-are-history.ts';
import { clientKnowsFirst } from './client-knows-first.ts';
import { clientOrder } from './client-order.ts';
import { durableOnQuorum } from './durable-on-quorum.ts';
import { ephemeralsLiveWithSessions } from './ephemerals-live-with-sessions.ts';
import { equalReplicas } from './equal-replicas.ts';
import { eventsComeFirst } from './events-come-first.ts';
import { exactlyOnce } from './exactly-once.ts';
import { historyHolds } from './linearizable-history.ts';
import { holderDeadline } from './holder-deadline.ts';
import { memberChanges } from './member-changes.ts';
import { mirrorIsState } from './mirror-is-state.ts';
import { oneHolder } from './one-holder.ts';
import { partitionsAreShared } from './partitions-are-shared.ts';
import { permitsAreLimited } from './permits-are-limited.ts';
import { realTimeOrder } from './real-time-order.ts';
import { sessionsEndInTime } from './sessions-end-in-time.ts';
import { timeFollowsLeader } from './time-follows-leader.ts';
import { watchesAreSlices } from './watches-are-slices.ts';
import { zookeeperOrder } from './zookeeper-order.ts';
import { zookeeperSessions } from './zookeeper-sessions.ts';
import { zookeeperWatches } from './zookeeper-watches.ts';
import { zookeeperWrites } from './zookeeper-writes.ts';

/**
 * The checkers of every property that a simulation of whole servers and clients must satisfy.
 *
 * `WorldCluster` adds these:
 *
 * - No process exits, no promise is rejected and no call fails without a cause.
 * - 30 simulated seconds after the faults stop, all servers agree, every client is served, and
 *   every watch has caught up.
 * - After the faults stop, exactly the wanted servers are members, at their addresses. Observers
 *   have replaced lost voters, and are promoted as far as the number of voters stays odd. Clients
 *   are still served after the removed servers have stopped.
 */
export const ALL_WORLD_CHECKERS: readonly WorldCheckerFactory[] = [
  equalReplicas,
  timeFollowsLeader,
  durableOnQuorum,
  memberChanges,
  answersAreHistory,
  exactlyOnce,
  realTimeOrder,
  clientOrder,
  watchesAreSlices,
  eventsComeFirst,
  ephemeralsLiveWithSessions,
  clientKnowsFirst,
  holderDeadline,
  sessionsEndInTime,
  oneHolder,
  permitsAreLimited,
  partitionsAreShared,
  mirrorIsState,
  zookeeperOrder,
  zookeeperWrites,
  zookeeperWatches,
  zookeeperSessions,
  historyHolds,
];
