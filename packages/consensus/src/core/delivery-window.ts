import type { TickClock } from './tick-timeouts.ts';
import { compareZxid, type Zxid } from './zxid.ts';

/** Blocks that are not known to be delivered. */
interface Transit {
  readonly end: Zxid;
  readonly bytes: number;
  /** All bytes in transit when it was sent, including its own. */
  readonly queuedBytes: number;
  readonly at: number;
}

/** Limits the blocks in transit to what has recently been delivered within a target time. */
export class DeliveryWindow {
  readonly #clock: TickClock;
  readonly #targetTicks: number;
  readonly #bytesMin: number;
  readonly #transits: Transit[] = [];
  #queuedBytes = 0;
  #window = { bytes: 0, at: 0 };

  /** @param bytesMin - What may be in transit while the rate is unknown or very low. */
  constructor(clock: TickClock, targetTicks: number, bytesMin: number) {
    this.#clock = clock;
    this.#targetTicks = targetTicks;
    this.#bytesMin = bytesMin;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** If this is positive, at least one more block may be sent, whatever its size. */
  get freeBytes(): number {
    const isMeasured = this.#isRecent(this.#transits[0]?.at ?? this.#clock.now) && this.#isRecent(this.#window.at);
    return Math.max(this.#bytesMin, isMeasured ? this.#window.bytes : 0) - this.#queuedBytes;
  }

  onSent(end: Zxid, bytes: number): void {
    const queuedBytes = (this.#queuedBytes += bytes);
    this.#transits.push({ end, bytes, queuedBytes, at: this.#clock.now });
  }

  /** Records a receipt for all blocks up to `zxid`. Returns the bytes per tick that it proves. */
  onDelivered(zxid: Zxid): number {
    const { now } = this.#clock;
    let bytesPerTick = 0;
    while (this.#transits.length > 0 && compareZxid(this.#transits[0]!.end, zxid) <= 0) {
      const transit = this.#transits.shift()!;
      this.#queuedBytes -= transit.bytes;
      bytesPerTick = Math.max(bytesPerTick, transit.queuedBytes / (now - transit.at + 1));
    }
    if (bytesPerTick === 0) return 0;
    const bytes = bytesPerTick * this.#targetTicks;
    // A short queue underestimates the rate, so the best recent sample counts.
    if (bytes >= this.#window.bytes || !this.#isRecent(this.#window.at)) this.#window = { bytes, at: now };
    return bytesPerTick;
  }

  /** A full window takes the target time, so only a much later receipt is overdue. */
  #isRecent(tick: number): boolean {
    return this.#clock.now - tick <= 2 * this.#targetTicks;
  }
}
