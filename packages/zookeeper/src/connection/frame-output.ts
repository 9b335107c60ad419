import { ZXID_ZERO, type Zxid } from '@zkl/wire';
import type { ClientSocket, Delivery } from '../host-interface.ts';
import { JuteWriter } from '../jute.ts';
import { ERROR } from '../protocol.ts';
import { EventCursor, PendingEvents, type AdmitEvent } from '../watches/encoded-event-buffer.ts';
import { Fifo } from './fifo.ts';
import type { SharedState } from './shared-state.ts';

/** Authorizing an event takes about as long as sending this many bytes. */
const EVENT_COST_BYTES = 128;
const PING_RESPONSE_BYTES = 20;
/** The objects and the spare capacity of a write that waits in the socket. */
const WRITE_BYTES = 512;

/** Frames that precede pending events, with the highest zxid in their headers. */
interface EarlierFrames {
  readonly bytes: Buffer;
  readonly zxid: Zxid;
}

/**
 * Collects a connection's outgoing frames, so that many of them take one socket write. Many events
 * at once stay in their shared log until they are sent. They keep their place among the frames, so
 * that no response overtakes them, except that to a ping.
 */
export class FrameOutput {
  /** Append whole frames here, in the order in which the client must receive them. */
  readonly frames = new JuteWriter();
  /** The highest zxid in a header so far. All events up to it were added before that header. */
  zxid: Zxid = ZXID_ZERO;
  /** True from a write that filled the socket's buffer until the socket has drained. */
  isBlocked = false;
  /** True if the output holds events, so that it is sent only in a turn of the delivery queue. */
  hasEvents = false;
  readonly #socket: ClientSocket;
  readonly #delivery: Delivery;
  readonly #copiedEventsMax: number;
  readonly #admit: AdmitEvent;
  /** The output that precedes `frames`. */
  #earlier = new Fifo<EarlierFrames | PendingEvents>();
  /** Set while the first of those are events, of which a flush has left some. */
  #cursor: EventCursor | undefined;
  #earlierBytes = 0;
  /** The part of those bytes that is in shared logs. */
  #eventBytes = 0;
  /** The heap that the references to those logs take. */
  #referenceBytes = 0;
  #hasSharedEvents = false;
  #waitingWrites = 0;
  /** The xids of the pings whose responses overtake the pending events. */
  readonly #pings: number[] = [];
  /** Like `zxid`, for the frames that were written to the socket. */
  #writtenZxid: Zxid = ZXID_ZERO;

  constructor(socket: ClientSocket, { host, limits }: SharedState, admit: AdmitEvent) {
    this.#socket = socket;
    this.#delivery = host.delivery;
    this.#copiedEventsMax = limits.copiedEventsMax;
    this.#admit = admit;
  }

  /** Ignores a socket buffer that is not full, because no event reports when that one empties. */
  get unsentBytes(): number {
    const socketBytes = this.isBlocked ? this.#socket.writableLength : 0;
    return this.#earlierBytes + this.frames.length + PING_RESPONSE_BYTES * this.#pings.length + socketBytes;
  }

  /**
   * The part of `unsentBytes` that takes no memory of this connection: shared events that wait for
   * the server, and not for the client.
   */
  get sharedBytes(): number {
    return this.isBlocked ? 0 : Math.max(0, this.#eventBytes - this.#referenceBytes);
  }

  /** The memory that the output takes in addition to `unsentBytes`. */
  get overheadBytes(): number {
    return this.isBlocked ? WRITE_BYTES * this.#waitingWrites : 0;
  }

  get isEmpty(): boolean {
    return this.frames.length === 0 && !this.#hasPendingEvents;
  }

  /** True if its events are few, and no other connection watches their paths, as for a lock. */
  get hasOnlyOwnEvents(): boolean {
    return !this.#hasSharedEvents && !this.#hasPendingEvents;
  }

  /** When the oldest event was encoded that the last flush has left. */
  get oldestEventAtMs(): number | undefined {
    return this.#cursor?.log.startedAtMs;
  }

  get #hasPendingEvents(): boolean {
    return this.#earlier.length > 0;
  }

  addEvents(events: PendingEvents): void {
    const { frames } = this;
    this.#hasSharedEvents ||= events.isShared;
    // A client that does not read must not keep far more in memory than it is charged for.
    if (events.count <= this.#copiedEventsMax || (this.isBlocked && events.isSmallPartOfLog)) {
      const before = frames.length;
      new EventCursor(events).write(frames, Infinity, this.#admit);
      this.hasEvents ||= frames.length > before;
      return;
    }
    this.hasEvents = true;
    this.#earlierBytes += frames.length + events.bytes;
    this.#eventBytes += events.bytes;
    this.#referenceBytes += events.ownBytes;
    if (frames.length > 0) this.#earlier.push({ bytes: frames.take(), zxid: this.zxid });
    this.#earlier.push(events);
  }

  /** Adds the response to a ping. The next flush sends it, however many events remain. */
  addPingResponse(xid: number): void {
    if (this.#hasPendingEvents) this.#pings.push(xid);
    else writePingResponse(this.frames, xid, this.zxid);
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
    if (!this.#hasPendingEvents) this.#writtenZxid = this.zxid;
    // With a higher zxid, `setWatches` would skip the remaining events after a reconnect.
    for (const xid of this.#pings) writePingResponse(out, xid, this.#writtenZxid);
    this.#pings.length = 0;
    if (this.hasEvents) this.#delivery.onSent(out.length + events * EVENT_COST_BYTES);
    this.hasEvents = this.#hasPendingEvents;
    this.#hasSharedEvents &&= this.hasEvents;
    if (out.length === 0) return;
    this.#waitingWrites = this.#socket.writableLength === 0 ? 0 : this.#waitingWrites + 1;
    this.isBlocked = !this.#socket.write(out.take());
  }

  clear(): void {
    this.frames.take();
    this.#earlier = new Fifo();
    this.#cursor = undefined;
    this.#earlierBytes = this.#eventBytes = this.#referenceBytes = this.#pings.length = 0;
    this.hasEvents = false;
  }

  /** Returns the number of events that it took. */
  #takeEarlier(out: JuteWriter, eventsMax: number): number {
    let events = 0;
    for (let next = this.#earlier.first; next !== undefined; next = this.#earlier.first) {
      if (next instanceof PendingEvents) {
        const cursor = (this.#cursor ??= new EventCursor(next));
        const before = cursor.bytes;
        events += cursor.write(out, eventsMax - events, this.#admit);
        this.#earlierBytes -= before - cursor.bytes;
        this.#eventBytes -= before - cursor.bytes;
        if (!cursor.isDone) break;
        this.#cursor = undefined;
        this.#referenceBytes -= next.ownBytes;
      } else {
        this.#earlierBytes -= next.bytes.length;
        this.#writtenZxid = next.zxid;
        out.raw(next.bytes);
      }
      this.#earlier.shift();
    }
    return events;
  }
}

function writePingResponse(out: JuteWriter, xid: number, zxid: Zxid): void {
  const start = out.beginFrame();
  out.int(xid).zxid(zxid).int(ERROR.ok).endFrame(start);
}
