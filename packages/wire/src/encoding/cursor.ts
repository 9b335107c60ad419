/** Varints of lengths and numbers have at most eight bytes: 2^53 and no more. */
const VARINT_BYTES_MAX = 8;
const VERSION_MAX = 0xffff_ffff;

/**
 * Reads a range of untrusted bytes without allocating. Past the end, or on malformed input, it
 * returns 0 and sets `failed`, so callers need to check only once. A length is never trusted until
 * that many bytes are known to be present.
 */
export class Cursor {
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  end = 0;
  failed = false;

  /** Starts reading the range from `start` to `end`, which must lie within `bytes`. */
  reset(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    this.failed = false;
  }

  /** True if all bytes were consumed without a failure. */
  get done(): boolean {
    return !this.failed && this.at === this.end;
  }

  /** Marks the input as malformed. Returns 0, so that callers can write `return cursor.fail()`. */
  fail(): 0 {
    this.failed = true;
    return 0;
  }

  u8(): number {
    return this.at < this.end ? this.bytes[this.at++]! : this.fail();
  }

  /** Reads a byte that must be 0 or 1. */
  flag(): boolean {
    const value = this.u8();
    if (value > 1) this.failed = true;
    return value === 1;
  }

  /** Reads a varint below 2^53, which must be in its shortest form. */
  varint(): number {
    if (this.at >= this.end) return this.fail();
    const { bytes, end } = this;
    let byte = bytes[this.at++]!;
    if (byte < 128) return byte;
    let value = byte & 127;
    let scale = 128;
    for (let i = 1; i < VARINT_BYTES_MAX && this.at < end; i++) {
      byte = bytes[this.at++]!;
      value += (byte & 127) * scale;
      if (byte < 128) return byte === 0 || value > Number.MAX_SAFE_INTEGER ? this.fail() : value;
      scale *= 128;
    }
    return this.fail();
  }

  /** Reads a varint below 2^32. */
  uint32(): number {
    const value = this.varint();
    return value > VERSION_MAX ? this.fail() : value;
  }

  /** Reads an int32 in zigzag form. */
  int32(): number {
    const value = this.uint32();
    return (value >>> 1) ^ -(value & 1);
  }

  /** Skips `count` bytes and returns the offset at which they start. */
  skip(count: number): number {
    if (count > this.end - this.at) return this.fail();
    this.at += count;
    return this.at - count;
  }

  /**
   * Reads the length of a list whose items take at least `bytesMin` bytes each. It fails if that
   * many items cannot fit in the remaining bytes, so a bad count never causes a large allocation.
   */
  count(bytesMin: number): number {
    const value = this.varint();
    return value * bytesMin > this.end - this.at ? this.fail() : value;
  }
}
