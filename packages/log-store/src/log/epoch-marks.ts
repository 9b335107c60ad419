import type { Block, EpochMark, Zxid } from '@zkl/consensus';
import { compareZxid } from '../base/zxid.js';

/** As many epochs as two servers need to find one that both know. */
const EPOCHS_MAX = 32;

interface Mark extends EpochMark {
  timeMs: number;
  /** The block that gave the time. */
  timedAt: number;
}

/**
 * How the newest epochs began, for those whose first block is in the log. Blocks come in the order
 * of the log, truncations where they stand in it.
 */
export class EpochMarks {
  readonly #marks: Mark[] = [];

  get all(): readonly EpochMark[] {
    return this.#marks.map(({ epoch, leader, timeMs }) => ({ epoch, leader, timeMs }));
  }

  push({ epoch, leader, firstCounter, timeMs }: Block): void {
    if (firstCounter === 1) {
      this.#marks.push({ epoch, leader, timeMs: 0, timedAt: 0 });
      if (this.#marks.length > EPOCHS_MAX) this.#marks.shift();
    }
    const mark = this.#marks.at(-1);
    if (mark?.epoch !== epoch || mark.timedAt > 0 || timeMs <= 0) return;
    mark.timeMs = timeMs;
    mark.timedAt = firstCounter;
  }

  /** Blocks after this zxid are no longer in the log. */
  truncate(to: Zxid): void {
    while (this.#marks.length > 0 && compareZxid({ epoch: this.#marks.at(-1)!.epoch, counter: 1 }, to) > 0) {
      this.#marks.pop();
    }
    const mark = this.#marks.at(-1);
    if (mark?.epoch !== to.epoch || mark.timedAt <= to.counter) return;
    mark.timeMs = 0;
    mark.timedAt = 0;
  }

  /** The log begins after this zxid now. */
  purge(base: Zxid): void {
    while (this.#marks.length > 0 && compareZxid({ epoch: this.#marks[0]!.epoch, counter: 1 }, base) <= 0) {
      this.#marks.shift();
    }
  }

  clear(): void {
    this.#marks.length = 0;
  }
}
