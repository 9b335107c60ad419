import type { Identity } from './credentials.js';
import type { HistoryChange } from '../cluster/histories.js';
import type { CallOptions, ConnectOptions, ReadCallOptions, StatusOptions } from './call-options.js';
import type { Calls } from './calls.js';
import type {
  ClusterLevel,
  ClusterLimits,
  ClusterMembers,
  LevelPlan,
  ServerInfo,
  ServerStatus,
  ServerStatusReport,
} from './cluster-results.js';
import type { RegisterGuessResult, RegisterReadResult, RegisterWriteResult } from './results.js';
import type { Session, SessionOptions } from './session.js';

/**
 * Whether the cluster serves.
 *
 * - `connecting`: no server has answered yet.
 * - `connected`: a majority of the servers answers.
 * - `suspended`: no majority has answered for a second or longer. Calls wait until their deadlines.
 *   Watches and sessions continue when the cluster is back.
 * - `closed`: the client was closed, for good.
 */
export type ClientState = 'connecting' | 'connected' | 'suspended' | 'closed';

/**
 * One replicated value that can be written, read and guessed. It is in the znode `/zkl/register`.
 */
export interface RegisterApi {
  /** Writes the value. Resolves when the write is committed. It is applied exactly once. */
  write(value: Uint8Array | string, options?: CallOptions): Promise<RegisterWriteResult>;
  /** Reads the value. The read is linearizable by default. */
  read(options?: ReadCallOptions): Promise<RegisterReadResult>;
  /**
   * Asks whether the value is this one. A guess goes through the leader and the log, so it has its
   * place in the order of the writes. It changes only the counters of guesses and hits.
   */
  guess(value: Uint8Array | string, options?: CallOptions): Promise<RegisterGuessResult>;
}

/** What the servers tell about themselves and the cluster. Most of it needs no quorum. */
export interface ClusterApi {
  /**
   * Resolves with the status of one server: that of `endpoint` or `serverId`, which is asked once,
   * or else of any server that answers.
   */
  status(options?: StatusOptions): Promise<ServerStatus>;
  /**
   * Resolves with the status of every member, in the order of their ids. All are asked at the same
   * time, once each. Where the members are not known, the client's endpoints are asked. A server
   * that does not answer is reported as failed, and the call still resolves. Default deadline:
   * 2,000 ms.
   */
  statusAll(options?: CallOptions): Promise<readonly ServerStatusReport[]>;
  /**
   * Resolves with whom a server takes this client for, and what it may do. It also resolves when
   * the credentials are refused, and tells why.
   */
  whoami(options?: CallOptions): Promise<Identity>;
  /** Resolves with the members of the cluster, as one server knows them. */
  members(options?: CallOptions): Promise<ClusterMembers>;
  /**
   * Resolves with the level of the cluster, as the leader knows it, and when the cluster rises to
   * the next one.
   */
  level(options?: CallOptions): Promise<ClusterLevel>;
  /** Sets when the cluster rises to the next level. Resolves with the level after that. */
  planLevel(plan: LevelPlan, options?: CallOptions): Promise<ClusterLevel>;
  /** Resolves with the limits that all servers share. */
  limits(options?: CallOptions): Promise<ClusterLimits>;
  /**
   * Changes limits for all servers at once. A limit that is left out stays as it is. Resolves with
   * the new limits.
   *
   * @throws {@link ZklError} `UNIMPLEMENTED` while the cluster is at level 0, `BAD_ARGUMENTS` for a
   *   limit that a server has no room for.
   */
  setLimits(limits: Partial<ClusterLimits>, options?: CallOptions): Promise<ClusterLimits>;
}

/**
 * A client of one cluster. It opens connections when they are first needed.
 *
 * *Order*: calls take effect in the order in which they were made, also without `await`, and also
 * across lost connections and changes of leader.
 *
 * *Retries*: a call survives lost connections, killed servers and changes of leader until its
 * deadline. Every write has a number, by which the cluster applies it exactly once, however often
 * it is sent.
 *
 * *Errors*: all are {@link ZklError}. At its deadline a call rejects with what stood in its way
 * last: `TIMEOUT` when a server did not answer, `CONNECTION_LOSS` when no server was reached, or
 * the refusal of a server, such as `NO_QUORUM`.
 */
export interface Client extends Calls, AsyncDisposable {
  readonly register: RegisterApi;
  readonly cluster: ClusterApi;
  /**
   * Whether the cluster serves. From the first time that a program reads it, the client asks the
   * cluster every two seconds. That does not keep the process alive.
   */
  readonly state: ClientState;
  /**
   * Iterates the states as they change, beginning with the present one, and ends after `closed`.
   * States that come and go between two steps are left out.
   */
  states(): AsyncIterable<ClientState>;
  /** Calls back with every change of the state, in order. Returns a function that stops it. */
  onState(callback: (state: ClientState) => void): () => void;

  /**
   * Calls back when the client goes on with other data than it knew: the cluster began anew
   * (`replaced`), or was restored from a backup (`restored`). By then its sessions have expired,
   * and calls that relied on lost data have rejected with `OTHER_HISTORY`. Its watches continue
   * with a `reset`. The client never does this while any server still has the data that it knows.
   * Returns a function that stops it.
   */
  onHistory(callback: (change: HistoryChange) => void): () => void;

  /**
   * Opens a session, which can own ephemeral znodes: see {@link Session}.
   *
   * @throws {@link ZklError} `TOO_MANY_SESSIONS`, and the errors of every call.
   */
  session(options?: SessionOptions): Promise<Session>;

  /**
   * Makes sure that a server answers, and resolves with which one. Other calls do not need it. With
   * `serverId` every later call goes to that server only, until `connect({ serverId: null })`. It
   * forwards writes to the leader.
   */
  connect(options?: ConnectOptions): Promise<ServerInfo>;
  /**
   * Closes the client. Calls that have no answer reject with `CLIENT_CLOSED`, and so do later ones.
   * Writes that were sent may still be applied: await those whose outcome matters. Closing it again
   * does nothing.
   */
  close(): Promise<void>;
}
