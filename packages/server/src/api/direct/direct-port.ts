import type { Socket } from 'node:net';
import { CALL_GREETING, encodeCallEnd, encodeGoing } from '@zkl/wire';
import { toConnectError } from '../rpc/connect-error.ts';
import { refusalOf } from '../rpc/rpc-call-dispatch.ts';
import type { Rejection } from '../port/encode-connection-rejection.ts';
import { UPLOAD_PING_MS } from '../port/pings-during-upload.ts';
import type { ResolvedPortLimits } from '../../options/port-limits.ts';
import { rejected } from '../../base/errors/request-failure.ts';
import { refusalIn } from './call-errors.ts';
import { DirectConnection, type DirectOptions } from './direct-connection.ts';

/**
 * How many calls get an error response in advance when a connection is refused. A client may have
 * this many calls queued for a new connection.
 */
const FIRST_CALLS = 16;

/**
 * Serves the direct protocol: zkl's own framing of RPC calls over TCP or TLS, which the Node.js
 * client uses because it costs much less CPU than HTTP/2. The services are the same as over gRPC.
 *
 * This class accepts the connections of one port. It closes idle ones, and sends heartbeats to
 * clients that wait for a busy server, with one shared timer for each task.
 */
export class DirectPort {
  readonly #options: DirectOptions;
  readonly #limits: ResolvedPortLimits;
  readonly #connections = new Set<DirectConnection>();
  readonly #timers: NodeJS.Timeout[] = [];

  constructor(options: DirectOptions, limits: ResolvedPortLimits) {
    this.#options = options;
    this.#limits = limits;
    const { http2IdleTimeoutMs } = limits;
    if (http2IdleTimeoutMs > 0) this.#every(Math.max(50, http2IdleTimeoutMs / 4), () => this.#closeIdle());
    this.#every(UPLOAD_PING_MS, () => this.#pingWaiting());
  }

  /** Takes over a paused socket. `head` holds the bytes read so far, including the magic. */
  accept(socket: Socket, head: Buffer): void {
    const connection = new DirectConnection(socket, head, this.#options, this.#limits);
    this.#connections.add(connection);
    socket.once('close', () => this.#connections.delete(connection));
  }

  /**
   * Tells a client why its connection is refused. The protocol has no connection-level error, so
   * the server sends its greeting followed by an error for each of the first call ids that the
   * client will use.
   */
  refuse(socket: Socket, why: 'TOO_MANY_CONNECTIONS' | Rejection, limitMessage?: string): void {
    const { code, message } = typeof why === 'string' ? { code: why, message: limitMessage } : why;
    const failure = message === undefined ? rejected(code) : rejected(code, { message });
    const refused = refusalOf(toConnectError(failure, 0));
    // The specific message is more useful as a hint than the error code's generic one.
    if (refused.detail !== undefined && failure.message !== undefined) refused.detail.hint = failure.message;
    const refusal = refusalIn(refused);
    const ends = Array.from({ length: FIRST_CALLS }, (_, at) => encodeCallEnd({ id: at + 1, refusal }));
    // The going-away frame keeps the client from starting further calls on this connection, which
    // would only fail with a connection loss.
    socket.write(Buffer.concat([CALL_GREETING, ...ends, encodeGoing()]));
  }

  /**
   * Drains all connections: each rejects new calls and closes once its running calls have finished.
   */
  closeAll(): void {
    for (const connection of this.#connections) connection.goAway();
  }

  /** Stops the timers. */
  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  #every(intervalMs: number, run: () => void): void {
    this.#timers.push(setInterval(run, intervalMs).unref());
  }

  #closeIdle(): void {
    const deadlineMs = performance.now() - this.#limits.http2IdleTimeoutMs;
    for (const connection of this.#connections) {
      if (connection.calls === 0 && connection.idleSinceMs < deadlineMs) connection.goAway();
    }
  }

  /**
   * Pings the clients whose input is not fully read yet. Otherwise a client that has sent a lot
   * would take a busy server for dead, switch servers and send everything again.
   */
  #pingWaiting(): void {
    for (const connection of this.#connections) if (connection.isBehind) connection.ping();
  }
}
