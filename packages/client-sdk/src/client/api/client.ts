import type { CloseOptions } from '../../base/options/close-options.ts';
import type { Identity } from '../../base/api/credentials.ts';
import type { HistoryChange } from '../../engine/cluster/cluster-uuids.ts';
import type { CallOptions, ConnectOptions, ReadCallOptions, StatusOptions } from '../../base/api/call-options.ts';
import type { Calls } from './calls.ts';
import type {
  ClusterLevel,
  ClusterLimits,
  ClusterMembers,
  LevelPlan,
  ServerInfo,
  ServerStatus,
  ServerStatusReport,
} from '../../base/api/cluster-results.ts';
import type { RegisterGuessResult, RegisterReadResult, RegisterWriteResult } from '../../base/api/results.ts';
import type { Session, SessionOptions } from './session.ts';

/**
 * The availability of the cluster, as seen by the client.
 *
 * - `connecting`: no server has responded yet.
 * - `connected`: a majority of the servers is responding, or a slow transfer is making progress.
 * - `suspended`: no majority has responded for at least a second. Calls wait until their deadlines.
 *   Watches and sessions resume when the cluster is available again.
 * - `closed`: `close` was called. This state is final.
 */
export type ClientState = 'connecting' | 'connected' | 'suspended' | 'closed';

/**
 * The register: a single replicated value that can be written, read and guessed. It is stored in
 * the znode `/zkl/register`.
 */
export interface RegisterApi {
  /** Writes the value. Resolves when the write is committed. It is applied exactly once. */
  write(value: Uint8Array | string, options?: CallOptions): Promise<RegisterWriteResult>;
  /** Reads the value. The read is linearizable by default. */
  read(options?: ReadCallOptions): Promise<RegisterReadResult>;
  /**
   * Checks whether the register holds the given value. A guess goes through the leader and the log,
   * so it is ordered with the writes. It changes only the counters of guesses and hits.
   */
  guess(value: Uint8Array | string, options?: CallOptions): Promise<RegisterGuessResult>;
}

/** Status and administration of the servers and the cluster. Most calls need no quorum. */
export interface ClusterApi {
  /**
   * Resolves with the status of one server. With `endpoint` or `serverId`, that server is queried
   * once, without retries. Otherwise any responding server is used.
   */
  status(options?: StatusOptions): Promise<ServerStatus>;
  /**
   * Resolves with the status of every member, ordered by server id. All members are queried
   * concurrently, once each. If the members are not known, the client's endpoints are queried
   * instead. A server that does not respond is reported as `failed`, and the call still resolves.
   * Default deadline: 2,000 ms.
   */
  statusAll(options?: CallOptions): Promise<readonly ServerStatusReport[]>;
  /**
   * Resolves with the identity and the grants that a server assigns to this client. If the
   * credentials are refused, the call still resolves, and `note` gives the reason.
   */
  whoami(options?: CallOptions): Promise<Identity>;
  /**
   * Resolves with the members of the cluster and their roles, as reported by one server, which is
   * chosen as in {@link ClusterApi.status}. Only the leader reports their `health` and
   * `failuresTolerated`: pass its id as `serverId`. Any grant allows this call.
   */
  members(options?: StatusOptions): Promise<ClusterMembers>;
  /**
   * Removes 1 to 31 members in one change, and resolves once the member list without them is
   * committed. Ids that are not members are ignored, so the call can be repeated. Stop the servers
   * afterwards: one that is started again rejoins. Needs the right `operate`.
   *
   * @throws {@link ZklError} `BAD_ARGUMENTS` if no voter would remain; `NO_QUORUM` if too few of
   *   the remaining voters are available; `UNIMPLEMENTED` below feature level 3.
   */
  removeMembers(serverIds: readonly number[], options?: CallOptions): Promise<void>;
  /**
   * Transfers leadership to a voter (default: the most up-to-date voter other than the leader), and
   * resolves with the id of the new leader. Writes wait meanwhile. Without `serverId`, an attempt
   * with an unknown outcome is not repeated. Needs the right `operate`.
   *
   * @throws {@link ZklError} `BAD_ARGUMENTS` if the server is not a voter; `NO_QUORUM` if it is not
   *   available.
   */
  transferLeadership(serverId?: number, options?: CallOptions): Promise<number>;
  /**
   * Resolves with the cluster's feature level as reported by the leader, and with when the level
   * will be raised.
   */
  level(options?: CallOptions): Promise<ClusterLevel>;
  /** Sets when the cluster raises its feature level. Resolves with the updated status. */
  planLevel(plan: LevelPlan, options?: CallOptions): Promise<ClusterLevel>;
  /** Resolves with the cluster-wide limits. */
  limits(options?: CallOptions): Promise<ClusterLimits>;
  /**
   * Changes cluster-wide limits on all servers at once. An omitted limit keeps its value. Resolves
   * with the new limits.
   *
   * @throws {@link ZklError} `UNIMPLEMENTED` while the cluster is at feature level 0;
   *   `BAD_ARGUMENTS` if a limit is higher than some server can support.
   */
  setLimits(limits: Partial<ClusterLimits>, options?: CallOptions): Promise<ClusterLimits>;
}

/**
 * A client of one cluster. It opens connections when they are first needed.
 *
 * *Ordering*: calls take effect in the order in which they were made, even without `await`, and
 * even across lost connections and leader changes. A write that has failed as `unknown` takes
 * effect before the next successful write, or never.
 *
 * *Retries*: a call is retried through lost connections, server crashes and leader changes until
 * its deadline. Each write carries a sequence number, so the cluster applies it exactly once. The
 * bound of that is under "Retries" in docs/reference/client.md.
 *
 * *Errors*: every error is a {@link ZklError}. At its deadline a call rejects with the last failure
 * that it met: `TIMEOUT` if a server did not respond, `CONNECTION_LOSS` if no server could be
 * reached, or a server's error such as `NO_QUORUM`. Any call can fail with these *common errors*,
 * as well as with `ABORTED` and `CLIENT_CLOSED`.
 *
 * *Batching*: the calls of one event loop iteration are sent together, in messages of about 128 KiB
 * at most, and their responses arrive in the same order.
 */
export interface Client extends Calls, AsyncDisposable {
  readonly register: RegisterApi;
  readonly cluster: ClusterApi;
  /**
   * The availability of the cluster. Once the application has read this property, the client polls
   * the cluster every two seconds. The polling does not keep the process alive.
   */
  readonly state: ClientState;
  /**
   * Yields the current state and then each change, and finishes after `closed`. A state that has
   * already passed when the loop asks for the next value is skipped.
   */
  states(): AsyncIterable<ClientState>;
  /** Calls `callback` on every state change, in order. Returns a function that unsubscribes. */
  onState(callback: (state: ClientState) => void): () => void;

  /**
   * Calls `callback` when the client switches to a cluster with a different cluster UUID: a
   * restore of a backup of the known one (`restored`) or of another (`replaced`). By then the
   * client's sessions have expired, and calls that depended on the lost data have rejected with
   * `OTHER_HISTORY`. Watches continue with a `reset` event. The client does not switch while a
   * server that responds has the old cluster UUID, unless the old cluster has no leader and a
   * restored one has. It also reports `restored`, with an unchanged UUID, if the cluster has lost a
   * write that this client has seen. Returns a function that unsubscribes.
   */
  onHistory(callback: (change: HistoryChange) => void): () => void;

  /**
   * Opens a session, which can own ephemeral znodes: see {@link Session}.
   *
   * @throws {@link ZklError} `BAD_ARGUMENTS` for a timeout that the cluster does not grant,
   *   `TOO_MANY_SESSIONS`, and the common errors.
   */
  session(options?: SessionOptions): Promise<Session>;

  /**
   * Checks that a server responds, and resolves with information about that server. Calling this is
   * optional, because other calls connect on demand. With `serverId`, all later calls go to that
   * server only, until `connect({ serverId: null })`. That server forwards writes to the leader.
   */
  connect(options?: ConnectOptions): Promise<ServerInfo>;
  /**
   * Closes the client, and gives running functions of `withLock`, `withPermit`, `runOnce` and jobs
   * `graceMs` to finish before their signals are aborted. New work is refused, and terms,
   * partitions, announcements and handles are asked to stop, at once. Resolves as soon as all work
   * has ended. A later call can shorten the grace period; without `graceMs`, it only waits.
   *
   * @throws {@link BadArgumentsError} for an invalid `graceMs`. The client then stays open.
   */
  close(options: CloseOptions | undefined): Promise<void>;
  /**
   * Closes the client. It aborts the signals of all recipes, waits up to `drainTimeoutMs` for their
   * running functions, terms and partition handlers, and only then releases their locks. It waits
   * likewise for the release of each acquired lock, permit, leadership and queue item. Calls work
   * until then. Work that takes longer keeps its lock until it ends or the process exits. Inside a
   * function, `close` waits only for the other work (except in browsers).
   *
   * Afterwards, pending and later calls reject with `CLIENT_CLOSED`. Writes that were already sent
   * may still be applied, so first await those whose outcome matters. It can be called repeatedly.
   *
   * If the process exits before this has resolved, the client sends what it has queued at the
   * `exit` event. In these cases it cannot, so the exit counts as a crash:
   *
   * - The client is reconnecting, or its connection's send buffer is full.
   * - With TLS or HTTP/2, the client has sent something in this event loop iteration or the
   *   previous one. Node.js then delays the next write.
   * - With HTTP/2, the exit follows a response without another turn of the event loop. Node.js is
   *   then still processing that response, and defers the write.
   * - The client has `stream: false`, and a request is in flight or needs a bearer token.
   */
  close(): Promise<void>;
}
