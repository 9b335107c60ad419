import { DeliveryWindow } from './delivery-window.ts';
import { roundTripTicksMaxOf, type TickClock } from './tick-timeouts.ts';
import { compareZxid, type Zxid } from './zxid.ts';

/** What may be in transit on a link of unknown bandwidth: a tenth of a second at 5 Mbit/s. */
export const LINK_BYTES_MIN = 64 * 1024;

/**
 * Keeps the queue of the link to one learner short. Only out-of-band pings can overtake blocks:
 * the learner's reads and its check of the leader wait behind them. So the leader sends only what
 * the link delivers within a target time. A pong in order is a receipt too, so that a slow disk is
 * not mistaken for a slow link.
 */
export class LinkWindow {
  readonly #clock: TickClock;
  readonly #window: DeliveryWindow;
  /** The unanswered pings that directly follow a block, with the end of that block. */
  readonly #pings: { readonly number: number; readonly after: Zxid }[] = [];
  #sentSincePing: Zxid | undefined;
  #newestPong = 0;
  /** The current period in which blocks wait for this window, with its best rate so far. */
  #backlog: { readonly since: number; bytesPerTick: number } | undefined;
  #backlogAt = -Infinity;
  #bytesPerTick = Infinity;

  constructor(clock: TickClock) {
    this.#clock = clock;
    const { election, sync, heartbeat } = clock.ticks;
    // A receipt by pong takes up to two heartbeats, and the window must still be able to grow.
    this.#window = new DeliveryWindow(clock, Math.max(election, sync / 2, 4 * heartbeat), LINK_BYTES_MIN);
  }

  /** If this is positive, at least one more block may be sent, whatever its size. */
  get freeBytes(): number {
    return this.#window.freeBytes;
  }

  /** The rate of a link that has been saturated for as long as a request may take, or infinity. */
  get bytesPerTick(): number {
    return this.#bytesPerTick;
  }

  /** Called whenever blocks have to wait for this window. */
  onBacklog(): void {
    const { now, ticks } = this.#clock;
    this.#backlogAt = now;
    const backlog = (this.#backlog ??= { since: now, bytesPerTick: 0 });
    if (now - backlog.since < roundTripTicksMaxOf(ticks)) return;
    this.#bytesPerTick = backlog.bytesPerTick;
    this.#backlog = undefined;
  }

  /**
   * Called when the whole log is sent. Writes can also wait before the log, until the previous ones
   * are committed. A link that is full again right after each receipt has such a backlog.
   */
  onAllSent(): void {
    const { now, ticks } = this.#clock;
    if (this.#window.queuedBytes >= LINK_BYTES_MIN && this.freeBytes <= 0) this.onBacklog();
    else if (now - this.#backlogAt > ticks.election) this.onNoBacklog();
  }

  /** Called when no block waits for this window. */
  onNoBacklog(): void {
    this.#backlog = undefined;
    this.#bytesPerTick = Infinity;
  }

  onSent(end: Zxid, bytes: number): void {
    this.#sentSincePing = end;
    this.#window.onSent(end, bytes);
  }

  onAck(zxid: Zxid): void {
    while (this.#pings.length > 0 && compareZxid(this.#pings[0]!.after, zxid) <= 0) this.#pings.shift();
    const bytesPerTick = this.#window.onDelivered(zxid);
    // The best rate counts, because a receipt can wait behind the writes that a learner forwards.
    if (this.#backlog !== undefined) this.#backlog.bytesPerTick = Math.max(this.#backlog.bytesPerTick, bytesPerTick);
  }

  onPing(number: number): void {
    if (this.#sentSincePing !== undefined) this.#pings.push({ number, after: this.#sentSincePing });
    this.#sentSincePing = undefined;
    while (this.#pings.length > 0 && this.#pings[0]!.number <= this.#newestPong) this.onAck(this.#pings.shift()!.after);
  }

  /**
   * Takes effect with the next ping. The pongs that waited behind a block arrive together, and the
   * reads that they confirm should be answered ahead of the next block.
   */
  onPong(number: number): void {
    this.#newestPong = number;
  }
}
