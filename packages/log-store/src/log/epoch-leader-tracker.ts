import { compareZxid, type Block, type EpochMark, type Zxid } from '@zkl/consensus';

/** The number of epochs to keep marks for: enough for two servers to find one that both have. */
const EPOCHS_MAX = 32;

interface Mark extends EpochMark {
  timeMs: number;
  /** The first counter of the block that supplied `timeMs`. */
  timedAt: number;
}

/**
 * Tracks the leader and first timestamp of the newest epochs whose first block is in the log.
 * Blocks and truncations must be reported in log order.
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

  /** Drops the marks and timestamps that came from blocks after the zxid `to`. */
  truncate(to: Zxid): void {
    while (this.#marks.length > 0 && compareZxid({ epoch: this.#marks.at(-1)!.epoch, counter: 1 }, to) > 0) {
      this.#marks.pop();
    }
    const mark = this.#marks.at(-1);
    if (mark?.epoch !== to.epoch || mark.timedAt <= to.counter) return;
    mark.timeMs = 0;
    mark.timedAt = 0;
  }

  /** Drops the marks of epochs whose first block was purged. The log now starts after `base`. */
  purge(base: Zxid): void {
    while (this.#marks.length > 0 && compareZxid({ epoch: this.#marks[0]!.epoch, counter: 1 }, base) <= 0) {
      this.#marks.shift();
    }
  }

  clear(): void {
    this.#marks.length = 0;
  }
}
