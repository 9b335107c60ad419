import { roundTripTicksMaxOf, type TickClock } from './timing.js';
import { compareZxid, type Zxid } from './zxid.js';

/** What may be in transit on a link of unknown bandwidth: a tenth of a second at 5 Mbit/s. */
const WINDOW_BYTES_MIN = 64 * 1024;

/** An Append that the learner is not known to have received. */
interface Transit {
  readonly end: Zxid;
  readonly bytes: number;
  /** All bytes in transit when it was sent, including its own. */
  readonly queuedBytes: number;
  /** The number of the last ping before it. */
  readonly afterPing: number;
  readonly at: number;
}

/**
 * Keeps the queue of the link to one learner short. Pings cannot overtake blocks, and every
 * linearizable read and session heartbeat waits for a ping. So the leader sends only what the link
 * delivers within a target time. A pong is a receipt too, so that a slow disk is not mistaken for a
 * slow link.
 */
export class LinkWindow {
  readonly #clock: TickClock;
  readonly #targetTicks: number;
  readonly #transits: Transit[] = [];
  #queuedBytes = 0;
  #window = { bytes: 0, at: 0 };
  #newestPing = 0;
  #newestPong = 0;
  /** The current period in which blocks wait for this window, with its receipts so far. */
  #backlog: { readonly since: number; bytes: number; ticks: number } | undefined;
  #backlogAt = -Infinity;
  #capacityBytes = Infinity;

  constructor(clock: TickClock) {
    this.#clock = clock;
    const { election, sync, heartbeat } = clock.ticks;
    // A receipt by pong takes up to two heartbeats, and the window must still be able to grow.
    this.#targetTicks = Math.max(election, sync / 2, 4 * heartbeat);
  }

  /** If this is positive, at least one more block may be sent, whatever its size. */
  get freeBytes(): number {
    const { at = this.#clock.now } = this.#transits[0] ?? {};
    const isMeasured = this.#isRecent(at) && this.#isRecent(this.#window.at);
    return Math.max(WINDOW_BYTES_MIN, isMeasured ? this.#window.bytes : 0) - this.#queuedBytes;
  }

  /** What a saturated link has delivered in the time that a request may take. Else infinity. */
  get capacityBytes(): number {
    return this.#capacityBytes;
  }

  /** Called whenever blocks have to wait for this window. */
  onBacklog(): void {
    const { now, ticks } = this.#clock;
    this.#backlogAt = now;
    const backlog = (this.#backlog ??= { since: now, bytes: 0, ticks: 0 });
    const period = roundTripTicksMaxOf(ticks);
    if (now - backlog.since < period) return;
    // A block may be partly delivered, so the rate up to the last receipt counts.
    this.#capacityBytes = (backlog.bytes * period) / Math.max(backlog.ticks, period / 2);
    this.#backlog = undefined;
  }

  /**
   * Called when the whole log is sent. Writes can also wait before the log, until the previous ones
   * are committed. A link that is full again right after each receipt has such a backlog.
   */
  onAllSent(): void {
    const { now, ticks } = this.#clock;
    if (this.#queuedBytes >= WINDOW_BYTES_MIN && this.freeBytes <= 0) this.onBacklog();
    else if (now - this.#backlogAt > ticks.election) this.onNoBacklog();
  }

  /** Called when no block waits for this window. */
  onNoBacklog(): void {
    this.#backlog = undefined;
    this.#capacityBytes = Infinity;
  }

  onSent(end: Zxid, bytes: number): void {
    const queuedBytes = (this.#queuedBytes += bytes);
    this.#transits.push({ end, bytes, queuedBytes, afterPing: this.#newestPing, at: this.#clock.now });
  }

  onAck(zxid: Zxid): void {
    while (this.#transits.length > 0 && compareZxid(this.#transits[0]!.end, zxid) <= 0) this.#onReceived();
  }

  onPing(number: number): void {
    this.#newestPing = number;
    while (this.#transits.length > 0 && this.#transits[0]!.afterPing < this.#newestPong) this.#onReceived();
  }

  /**
   * Takes effect with the next ping. The pongs that waited behind a block arrive together, and the
   * reads that they confirm should be answered ahead of the next block.
   */
  onPong(number: number): void {
    this.#newestPong = number;
  }

  #onReceived(): void {
    const { now } = this.#clock;
    const transit = this.#transits.shift()!;
    this.#queuedBytes -= transit.bytes;
    if (this.#backlog !== undefined) {
      this.#backlog.bytes += transit.bytes;
      this.#backlog.ticks = now - this.#backlog.since;
    }
    const bytes = (transit.queuedBytes * this.#targetTicks) / (now - transit.at + 1);
    // A short queue underestimates the bandwidth, so the best recent sample counts.
    if (bytes >= this.#window.bytes || !this.#isRecent(this.#window.at)) this.#window = { bytes, at: now };
  }

  /** A full window takes the target time, so only a much later receipt is overdue. */
  #isRecent(tick: number): boolean {
    return this.#clock.now - tick <= 2 * this.#targetTicks;
  }
}
