import type { WorldCheckerFactory } from '../checker.js';
import { answersAreHistory } from './answers-are-history.js';
import { clientKnowsFirst } from './client-knows-first.js';
import { clientOrder } from './client-order.js';
import { durableOnQuorum } from './durable-on-quorum.js';
import { ephemeralsLiveWithSessions } from './ephemerals-live-with-sessions.js';
import { equalReplicas } from './equal-replicas.js';
import { eventsComeFirst } from './events-come-first.js';
import { exactlyOnce } from './exactly-once.js';
import { historyHolds } from './linearizable-history.js';
import { holderDeadline } from './holder-deadline.js';
import { memberChanges } from './member-changes.js';
import { mirrorIsState } from './mirror-is-state.js';
import { oneHolder } from './one-holder.js';
import { partitionsAreShared } from './partitions-are-shared.js';
import { permitsAreLimited } from './permits-are-limited.js';
import { realTimeOrder } from './real-time-order.js';
import { sessionsEndInTime } from './sessions-end-in-time.js';
import { timeFollowsLeader } from './time-follows-leader.js';
import { watchesAreSlices } from './watches-are-slices.js';
import { zookeeperOrder } from './zookeeper-order.js';
import { zookeeperSessions } from './zookeeper-sessions.js';
import { zookeeperWatches } from './zookeeper-watches.js';
import { zookeeperWrites } from './zookeeper-writes.js';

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
