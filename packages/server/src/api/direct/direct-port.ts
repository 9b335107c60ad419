import type { Socket } from 'node:net';
import { CALL_GREETING, encodeCallEnd, encodeGoing } from '@zkl/wire';
import { toConnectError } from '../rpc/connect-error.js';
import { refusalOf } from '../rpc/rpc-calls.js';
import type { Rejection } from '../port/rejection.js';
import type { ResolvedPortLimits } from '../../options/port-limits.js';
import { rejected } from '../../base/failure.js';
import { DirectConnection, refusalIn, type DirectOptions } from './direct-connection.js';

/** Calls that a client may have waiting for its connection, at most, that are told why there is none. */
const FIRST_CALLS = 16;

/** How often those are told that the server lives who wait for it to read what they sent, in milliseconds. Clients ask others who leads after 600 ms without a word. */
const ALIVE_MS = 250;

/** The direct connections of a port: takes them in, and sees to those that do nothing, died without saying so, or wait. One timer for each. */
export class DirectPort {
  readonly #options: DirectOptions;
  readonly #limits: ResolvedPortLimits;
  readonly #connections = new Set<DirectConnection>();
  readonly #timers: NodeJS.Timeout[] = [];

  constructor(options: DirectOptions, limits: ResolvedPortLimits) {
    this.#options = options;
    this.#limits = limits;
    const { http2IdleTimeoutMs, http2KeepAliveMs } = limits;
    if (http2IdleTimeoutMs > 0) this.#every(Math.max(50, http2IdleTimeoutMs / 4), () => this.#closeIdle());
    this.#every(ALIVE_MS, () => this.#tellWaiting());
    if (http2KeepAliveMs > 0) this.#every(http2KeepAliveMs, () => this.#pingSilent());
  }

  /** Serves a connection that began with the magic. `head` is what was read so far, the magic included; the socket is paused. */
  accept(socket: Socket, head: Buffer): void {
    const connection = new DirectConnection(socket, head, this.#options, this.#limits);
    this.#connections.add(connection);
    socket.once('close', () => this.#connections.delete(connection));
  }

  /** A connection beyond what the port may have: the first calls on it, which clients make as soon as they are greeted, have their answer already. */
  refuse(socket: Socket, why: 'TOO_MANY_CONNECTIONS' | Rejection): void {
    const failure = typeof why === 'string' ? rejected(why) : rejected(why.code, { message: why.message });
    const refused = refusalOf(toConnectError(failure, 0));
    // What is special about this case says more than the code's own words.
    if (refused.detail !== undefined && failure.message !== undefined) refused.detail.hint = failure.message;
    const refusal = refusalIn(refused);
    const ends = Array.from({ length: FIRST_CALLS }, (_, at) => encodeCallEnd({ id: at + 1, refusal }));
    // Else a call that follows at once would take this connection, and only find it lost.
    socket.write(Buffer.concat([CALL_GREETING, ...ends, encodeGoing()]));
  }

  /** No connection takes new calls; each ends when those under way have. */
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

  /** Else a client that has sent much would take a busy server for a dead one, go elsewhere, and send all of it again. */
  #tellWaiting(): void {
    for (const connection of this.#connections) if (connection.isBehind) connection.ping();
  }

  /** Who said something lives; who said nothing is asked, and ends when it has still said nothing at the next turn. */
  #pingSilent(): void {
    for (const connection of this.#connections) {
      if (connection.heard) connection.askedAtTurn = false;
      else if (connection.askedAtTurn) connection.destroy();
      else {
        connection.askedAtTurn = true;
        connection.ping();
      }
      connection.heard = false;
    }
  }
}
