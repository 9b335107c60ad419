import { compareZxid, endOf, minZxid, ZXID_ZERO, type HardState, type LogWrite, type Zxid } from '@zkl/consensus';
import { keyOf } from './zxid-key.ts';

/** Tracks what a log store has reported as durable, which it must recover after any crash. */
export class DurableLog {
  last: Zxid = ZXID_ZERO;
  hardState: HardState = { acceptedEpoch: 0, currentEpoch: 0 };
  /** The log may end here if the current write or snapshot installation is interrupted. */
  floor: Zxid | undefined;
  readonly #ends = new Set<number>();
  #base: Zxid = ZXID_ZERO;
  /**
   * The zxid ranges that were recovered at a start although they were never reported as durable.
   */
  #finds: { from: Zxid; to: Zxid }[] = [];

  /** Called when a write begins. Until it ends, its truncation may or may not have happened. */
  begin(write: LogWrite): void {
    if (write.truncateTo !== undefined) this.floor = minZxid(write.truncateTo, this.last);
  }

  end(write: LogWrite): void {
    this.floor = undefined;
    if (write.truncateTo !== undefined) this.#cut(write.truncateTo);
    for (const block of write.blocks) {
      this.last = endOf(block);
      this.#ends.add(keyOf(this.last));
    }
    if (write.hardState !== undefined) this.hardState = write.hardState;
  }

  installing(zxid: Zxid): void {
    this.floor = minZxid(zxid, this.last);
  }

  installed(zxid: Zxid): void {
    this.floor = undefined;
    this.last = zxid;
    this.#base = zxid;
  }

  /** Allows the next start to find the log only up to `zxid`. */
  mayEndAt(zxid: Zxid): void {
    this.floor = minZxid(zxid, this.floor ?? this.last);
  }

  /** Adopts what a starting server has recovered as the new durable state. */
  found(last: Zxid, hardState: HardState): void {
    this.floor = undefined;
    if (compareZxid(last, this.last) < 0) this.#cut(last);
    else if (compareZxid(last, this.last) > 0) this.#finds.push({ from: this.last, to: last });
    this.last = last;
    this.hardState = hardState;
  }

  /** Whether the block that ends at `zxid` became durable here, and was not truncated since. */
  holds(zxid: Zxid): boolean {
    if (compareZxid(zxid, this.#base) <= 0 || this.#ends.has(keyOf(zxid))) return true;
    return this.#finds.some(({ from, to }) => compareZxid(zxid, from) > 0 && compareZxid(zxid, to) <= 0);
  }

  #cut(to: Zxid): void {
    const end = keyOf(to);
    for (const key of [...this.#ends]) if (key > end) this.#ends.delete(key);
    this.#finds = this.#finds.map((find) => ({ from: find.from, to: minZxid(find.to, to) }));
    this.last = to;
  }
}
