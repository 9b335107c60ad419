import { Cursor } from '../encoding/cursor.ts';
import { countCodePoints } from '../encoding/utf8.ts';
import * as k from './compare-layout.ts';

/**
 * Parses a comparison of a transaction without allocating. Its fields describe the last one read.
 */
export class CompareReader {
  bytes: Uint8Array = new Uint8Array(0);
  target = 0;
  operator = 0;
  pathStart = 0;
  pathEnd = 0;
  /** The operand of `version` and `cversion`, or 0 or 1 for `exists`. */
  number = 0;
  /** The operand of `czxid` and `mzxid`, together with `counter`. */
  epoch = 0;
  counter = 0;
  /** The offset of the operand of `value`. Its length is -1 for null. */
  valueStart = 0;
  valueLength = -1;
  readonly #in = new Cursor();

  /** Parses the comparison at `start`. Returns the offset after it, or -1 if it is malformed. */
  read(bytes: Uint8Array, start: number, end: number): number {
    const cursor = this.#in;
    cursor.reset(bytes, start, end);
    this.bytes = bytes;
    this.target = cursor.u8();
    this.operator = cursor.u8();
    if (this.operator < k.OPERATOR_EQUAL || this.operator > k.OPERATOR_GREATER) cursor.fail();
    this.pathStart = cursor.skip(cursor.varint());
    this.pathEnd = cursor.at;
    this.#readOperand();
    if (cursor.failed || countCodePoints(bytes, this.pathStart, this.pathEnd) < 0) return -1;
    return cursor.at;
  }

  #readOperand(): void {
    const cursor = this.#in;
    switch (this.target) {
      case k.TARGET_VERSION:
      case k.TARGET_CVERSION:
        this.number = cursor.int32();
        return;
      case k.TARGET_CZXID:
      case k.TARGET_MZXID:
        this.epoch = cursor.uint32();
        this.counter = cursor.uint32();
        return;
      case k.TARGET_VALUE:
        this.valueLength = cursor.varint() - 1;
        this.valueStart = cursor.skip(Math.max(0, this.valueLength));
        return;
      case k.TARGET_EXISTS:
        this.number = cursor.flag() ? 1 : 0;
        return;
      default:
        cursor.fail();
    }
  }
}
