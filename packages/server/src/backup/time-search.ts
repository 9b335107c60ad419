import { compareZxid, endOf, type Block, type Zxid } from '@zkl/consensus';
import { unusable } from './backup-error.ts';
import { formatMoment, type Moment } from './restore-point.ts';

/** The ordinary difference between two clocks. */
const SKEW_MS_MAX = 5_000;
const DAY_MS = 86_400_000;
const CROSSINGS_SHOWN_MAX = 5;

/** A write that a time stands for. */
export interface FoundWrite extends Moment {
  /** The chain in a directory of `zkl backup follow`. Zxids rise only within one chain. */
  readonly chain: number;
}

/** A write that is not after the time, and whose successor is after it, unknown or absent. */
interface Crossing extends FoundWrite {
  readonly next: Moment | undefined;
  /** Why the writes that follow are unknown. */
  readonly gap: Error | undefined;
}

/**
 * Finds the write that a time stands for: the last one before the leader's clock passed it. The
 * times in a log can go back, so it may cross the time more than once. Times that are certainly
 * wrong do not count:
 *
 * - A write from the future goes with the next write that has a possible time.
 * - A write from over a day before the start of the log goes with the write before it.
 *
 * After any other step back, the log does not tell which of the clocks was right.
 */
export class TimeSearch {
  /** The chain of the writes that are added from now on. */
  chain = 0;
  readonly #timeMs: number;
  readonly #nowMs: number;
  readonly #crossings: Crossing[] = [];
  #firstMs: number | undefined;
  /** The last write, and the last that is not from the future. */
  #last: FoundWrite | undefined;
  #lastPossible: FoundWrite | undefined;
  /** The first write from the future, and the first gap, since `#lastPossible`. */
  #future: Moment | undefined;
  #gap: Error | undefined;
  /** The first write that is after the time, and not from the future. */
  #firstAfter: Moment | undefined;
  /** The last write before `#firstAfter` whose clock was not behind that of an earlier write. */
  #lastBefore: FoundWrite | undefined;

  constructor(timeMs: number, nowMs = Date.now()) {
    this.#timeMs = timeMs;
    this.#nowMs = Math.max(nowMs, timeMs);
  }

  get last(): Moment | undefined {
    return this.#last;
  }

  /** Whether a write of this chain was added that is at or after the zxid. */
  hasReached(zxid: Zxid): boolean {
    return this.#last?.chain === this.chain && compareZxid(zxid, this.#last.zxid) <= 0;
  }

  /** Adds the next block. One without a time, such as a member list, goes with the write before. */
  addBlock(block: Block): void {
    this.add({ zxid: endOf(block), timeMs: block.timeMs || (this.#last?.timeMs ?? 0) });
  }

  /** Adds the next write, or the last write of a snapshot. */
  add({ zxid, timeMs }: Moment): void {
    const { chain } = this;
    this.#last = { zxid, timeMs, chain };
    if (this.#isFuture(timeMs)) {
      this.#future ??= this.#last;
      return;
    }
    this.#firstMs ||= timeMs;
    const beforeMs = this.#lastPossible?.timeMs ?? 0;
    // An election among ordinary clocks must not make a time ambiguous.
    const isStepIgnored = beforeMs - timeMs <= SKEW_MS_MAX || timeMs < this.#firstMs - DAY_MS;
    const next = { zxid, chain, timeMs: isStepIgnored ? Math.max(beforeMs, timeMs) : timeMs };
    if (next.timeMs > this.#timeMs) this.#crossings.push(...this.#crossingTo(next));
    if (timeMs > this.#timeMs) this.#firstAfter ??= next;
    const highestMs = this.#lastBefore?.timeMs ?? 0;
    if (this.#firstAfter === undefined && highestMs - timeMs <= SKEW_MS_MAX)
      this.#lastBefore = { ...next, timeMs: Math.max(highestMs, timeMs) };
    this.#lastPossible = next;
    this.#future = this.#gap = undefined;
  }

  /** Says that the writes after the last one are unknown. `resolve` may throw the reason. */
  addGap(reason: Error): void {
    this.#gap ??= reason;
  }

  /**
   * The earliest write that the time may stand for: those after a step back may be later than their
   * times say. Undefined if the log starts after the time.
   */
  get earliest(): FoundWrite | undefined {
    return this.#lastBefore;
  }

  /**
   * The only write that the time stands for. Undefined if all writes are after the time.
   *
   * @throws BackupError if there are several, or if the log reaches the time only by a step back;
   *   the reason of a gap that contains the time.
   */
  resolve(): (FoundWrite & { readonly warnings: readonly string[] }) | undefined {
    const all = [...this.#crossings, ...this.#crossingTo(undefined)];
    if (all[0] === undefined) return undefined;
    const start = this.#lastBefore === undefined ? this.#firstAfter : undefined;
    if (all.length > 1 || start !== undefined) {
      const time = new Date(this.#timeMs).toISOString();
      const why =
        start === undefined
          ? `the leader's clock was set back, and passed ${time} more than once`
          : `the log starts at ${formatMoment(start)}, and reaches ${time} only after the leader's clock was set back`;
      throw unusable(`${why}. Give a zxid: ${all.slice(0, CROSSINGS_SHOWN_MAX).map(showCrossing).join('; or ')}`);
    }
    const { next, gap, ...found } = all[0];
    if (gap !== undefined) throw gap;
    if (next === undefined || !this.#isFuture(next.timeMs)) return { ...found, warnings: [] };
    const warning = `The writes from ${formatMoment(next)} on are left out. The leader's clock was ahead, so some may be older than the given time: to keep them, give a zxid.`;
    return { ...found, warnings: [warning] };
  }

  #crossingTo(next: Moment | undefined): Crossing[] {
    const last = this.#lastPossible;
    if (last === undefined || last.timeMs > this.#timeMs) return [];
    return [{ ...last, next: this.#future ?? next, gap: this.#gap }];
  }

  #isFuture(timeMs: number): boolean {
    return timeMs > this.#nowMs + SKEW_MS_MAX;
  }
}

function showCrossing(crossing: Crossing): string {
  const { next } = crossing;
  return `${formatMoment(crossing)}, ${next ? `followed by a write of ${new Date(next.timeMs).toISOString()}` : 'the last write'}`;
}
