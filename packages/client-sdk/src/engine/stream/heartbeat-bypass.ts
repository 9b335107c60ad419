import { SessionService } from '@zkl/protocol/lean';
import type { Channel } from '../../transport/channel/channel.js';
import type { Endpoint } from '../cluster/endpoint.js';
import { keepAliveOf } from './keep-alive-request.js';
import type { StreamConnectionEvents } from './pipeline-dependencies.js';

/** A heartbeat that is unconfirmed for this long during a transfer is repeated, in milliseconds. */
const DELAY_MS_MAX = 250;
/** Twice the interval of the pings with which a server reports the progress of an upload. */
const TRANSFER_GAP_MS_MAX = 500;

type Events = Pick<StreamConnectionEvents, 'hello' | 'onPong'>;

/**
 * Repeats a stream's heartbeats on a connection of their own while they wait behind large values.
 * Arriving bytes show that the server is alive, but only the leader's confirmation may extend a
 * session, and socket buffers can hold more than a slow link delivers in a session timeout.
 */
export class HeartbeatBypass {
  readonly #endpoint: Endpoint;
  readonly #events: Events;
  readonly #handshakeDueAtMs = performance.now() + DELAY_MS_MAX;
  /** The newest heartbeat, until the stream itself has confirmed it. */
  #pending: { readonly number: number; readonly dueAtMs: number; isRepeated: boolean } | undefined;
  #channel: Channel | undefined;

  constructor(endpoint: Endpoint, events: Events) {
    this.#endpoint = endpoint;
    this.#events = events;
  }

  onPing(number: number): void {
    // Each repeat needs a transfer of its own, or the repeats would hide a connection that is dead.
    const dueAtMs = Math.max(performance.now(), this.#pending?.dueAtMs ?? performance.now() + DELAY_MS_MAX);
    this.#pending = { number, dueAtMs, isRepeated: false };
  }

  /** Call it regularly while a heartbeat is unconfirmed. */
  check(): void {
    const pending = this.#pending;
    if (pending === undefined || pending.isRepeated || !this.#endpoint.transferredSince(pending.dueAtMs)) return;
    pending.isRepeated = true;
    this.#send(() => {
      if (this.#pending !== undefined) this.#events.onPong(pending.number);
    });
  }

  /** For a stream that is not open yet: its handshake can wait behind large values too. */
  sendIfTransferring(onConfirmed: () => void): void {
    const sinceMs = Math.max(this.#handshakeDueAtMs, performance.now() - TRANSFER_GAP_MS_MAX);
    if (this.#endpoint.isProven && this.#endpoint.transferredSince(sinceMs)) this.#send(onConfirmed);
  }

  #send(onConfirmed: () => void): void {
    // The attachment number is unused. Passing one keeps the session from taking a new one.
    const request = keepAliveOf(this.#events.hello(0n));
    if (request === undefined) return;
    this.#channel ??= this.#endpoint.borrowSideChannel();
    this.#channel.unary(SessionService.method.keepAlive, request, undefined, ({ kind }) => {
      // Failures are left to the stream, which carries a heartbeat too.
      if (kind === 'answer') onConfirmed();
    });
  }

  onPong(number: number): void {
    if (number === this.#pending?.number) this.reset();
  }

  reset(): void {
    if (this.#channel !== undefined) this.#endpoint.returnSideChannel();
    this.#channel = this.#pending = undefined;
  }
}
