import type { Calls } from './calls.ts';
import type { CallOptions } from '../../base/api/call-options.ts';

/** Options of {@link Client.session}. */
export interface SessionOptions extends CallOptions {
  /**
   * The session timeout in milliseconds: 1 to 86,400,000. Default: the client's `sessionTimeoutMs`.
   * The session expires if the cluster receives no heartbeat for this long. A value outside the
   * servers' range (500 to 120,000 by default) is refused with `BAD_ARGUMENTS`. Unlike in other
   * calls, `timeoutMs` is not the call's deadline.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Expires the session as soon as its connection closes, for example because this process exits or
   * is killed. Its ephemeral znodes and locks are then released within milliseconds instead of
   * after the session timeout. Default: false.
   *
   * The trade-off: anything that breaks the connection, such as a proxy restart, also expires the
   * session while this process is still running. Until the client notices, two processes may both
   * believe that they hold a lock, so check fencing tokens. The option has no effect in browsers,
   * with `stream: false`, or over HTTP/2: there the session lasts until its timeout.
   */
  readonly endsWithConnection?: boolean | undefined;
}

/**
 * The state of a session.
 *
 * - `connected`: a stream is open, and the cluster has recently confirmed the session.
 * - `suspended`: the stream was lost and has not been replaced yet. The session is still valid, and
 *   may reconnect before it expires.
 * - `expired`: the session has expired or may have. Its ephemeral znodes are deleted, or soon will
 *   be. This state is final.
 * - `closed`: the application closed the session. This state is final.
 */
export type SessionState = 'connected' | 'suspended' | 'expired' | 'closed';

/**
 * A session owns ephemeral znodes, much like a lease in etcd. It has all the calls of a client, and
 * sends them on its own stream. It sends heartbeats automatically, and reconnects to another server
 * when needed. It lasts until it is closed, or until the cluster has received no heartbeat for the
 * session timeout.
 *
 * A session **expires on the client before it can expire in the cluster**. The client measures the
 * timeout on a monotonic clock from when it *sent* the last heartbeat that the leader confirmed,
 * and subtracts a safety margin of 5 %. Code that checks `signal` or `state` therefore learns of
 * the expiry in time. Both properties check the clock when they are read, so a process that was
 * paused sees the expiry as soon as it resumes.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * await using session = await client.session({ timeoutMs: 5_000 });
 * await session.create('/workers/me', 'here', { mode: 'ephemeral' });
 * const response = await fetch('https://example.org/work', { signal: session.signal });
 * if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * ```
 */
export interface Session extends Calls, AsyncDisposable {
  /**
   * The session id, which is the zxid that created the session. It is never reused, and appears as
   * `stat.ephemeralOwner` of the session's znodes.
   */
  readonly id: bigint;
  /** The timeout that the server granted, in milliseconds. */
  readonly timeoutMs: number;
  readonly state: SessionState;
  /**
   * Aborted when the session becomes `expired` or `closed`, before the cluster can give its znodes
   * and locks to another session. The reason is a {@link ZklError}.
   */
  readonly signal: AbortSignal;
  /**
   * Yields the current state and then each change, and finishes after `expired` or `closed`. A
   * state that has already passed when the loop asks for the next value is skipped.
   */
  states(): AsyncIterable<SessionState>;
  /** Calls `callback` on every state change, in order. Returns a function that unsubscribes. */
  onState(callback: (state: SessionState) => void): () => void;
  /**
   * Milliseconds until the session expires if no further heartbeat is confirmed. 0 once the session
   * is expired or closed.
   */
  readonly remainingMs: number;
  /**
   * Closes the session. Its ephemeral znodes are deleted immediately, all at one zxid. If the
   * cluster cannot be reached, or does not confirm the client's earlier writes in time, they are
   * deleted when the session times out. Closing a closed session has no effect.
   */
  close(options?: CallOptions): Promise<void>;
}
