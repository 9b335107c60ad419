import { deliveryOf } from '../delivery.js';
import type { ClientSocket, Delivery } from '../host.js';
import { JuteWriter } from '../jute.js';
import { PendingEvents, type AdmitEvent } from '../watches/event-log.js';
import { Fifo } from './fifo.js';
import type { SharedState } from './shared-state.js';

/** Authorizing an event takes about as long as sending this many bytes. */
const EVENT_COST_BYTES = 128;

/**
 * Collects a connection's outgoing frames, so that many of them take one socket write. Many events
 * at once stay in their shared log until they are sent. They keep their place among the frames, so
 * that no response overtakes them.
 */
export class FrameOutput {
  /** Append whole frames here, in the order in which the client must receive them. */
  readonly frames = new JuteWriter();
  /** True from a write that filled the socket's buffer until the socket has drained. */
  isBlocked = false;
  /** True if the output holds events, so that it is sent only in a turn of the delivery queue. */
  hasEvents = false;
  readonly #socket: ClientSocket;
  readonly #delivery: Delivery;
  readonly #copiedEventsMax: number;
  readonly #admit: AdmitEvent;
  /** The output that precedes `frames`. */
  #earlier = new Fifo<Buffer | PendingEvents>();
  #earlierBytes = 0;
  /** The part of those bytes that is in shared logs. */
  #eventBytes = 0;

  constructor(socket: ClientSocket, { host, limits }: SharedState, admit: AdmitEvent) {
    this.#socket = socket;
    this.#delivery = deliveryOf(host);
    this.#copiedEventsMax = limits.copiedEventsMax;
    this.#admit = admit;
  }

  /** Ignores a socket buffer that is not full, because no event reports when that one empties. */
  get unsentBytes(): number {
    return this.#earlierBytes + this.frames.length + (this.isBlocked ? this.#socket.writableLength : 0);
  }

  /** The bytes of shared events that wait for the server, and not for the client. */
  get sharedBytes(): number {
    return this.isBlocked ? 0 : this.#eventBytes;
  }

  get isEmpty(): boolean {
    return this.frames.length === 0 && !this.#hasPendingEvents;
  }

  get #hasPendingEvents(): boolean {
    return this.#earlier.length > 0;
  }

  addEvents(events: PendingEvents): void {
    const { frames } = this;
    // A client that does not read must not keep far more in memory than it is charged for.
    if (events.count <= this.#copiedEventsMax || (this.isBlocked && events.isSmallPartOfLog)) {
      const before = frames.length;
      events.write(frames, Infinity, this.#admit);
      this.hasEvents ||= frames.length > before;
      return;
    }
    this.hasEvents = true;
    this.#earlierBytes += frames.length + events.bytes;
    this.#eventBytes += events.bytes;
    if (frames.length > 0) this.#earlier.push(frames.take());
    this.#earlier.push(events);
  }

  /** Writes the output to the socket, but stops at a pending event beyond `eventsMax`. */
  flush(eventsMax: number): void {
    let out = this.frames;
    let events = 0;
    if (this.#hasPendingEvents) {
      out = new JuteWriter();
      events = this.#takeEarlier(out, eventsMax);
      if (!this.#hasPendingEvents) out.raw(this.frames.take());
    }
    if (this.hasEvents) this.#delivery.onSent(out.length + events * EVENT_COST_BYTES);
    this.hasEvents = this.#hasPendingEvents;
    if (out.length > 0) this.isBlocked = !this.#socket.write(out.take());
  }

  clear(): void {
    this.frames.take();
    this.#earlier = new Fifo();
    this.#earlierBytes = this.#eventBytes = 0;
    this.hasEvents = false;
  }

  /** Returns the number of events that it took. */
  #takeEarlier(out: JuteWriter, eventsMax: number): number {
    let events = 0;
    for (let next = this.#earlier.first; next !== undefined; next = this.#earlier.first) {
      if (next instanceof PendingEvents) {
        const before = next.bytes;
        events += next.write(out, eventsMax - events, this.#admit);
        this.#earlierBytes -= before - next.bytes;
        this.#eventBytes -= before - next.bytes;
        if (next.count > 0) break;
      } else {
        this.#earlierBytes -= next.length;
        out.raw(next);
      }
      this.#earlier.shift();
    }
    return events;
  }
}
