// Jute is ZooKeeper's serialization format. Numbers are big-endian. A string, buffer or vector is
// prefixed with its length as an int32, where -1 means null.
import { writeUtf8, type Stat, type Zxid } from '@zkl/wire';

const TWO_TO_32 = 4_294_967_296;
const NO_BYTES = Buffer.alloc(0);
const STAT_BYTES = 68;
/** Up to this length, a loop in JavaScript is faster than a call into native code. */
const SHORT_LENGTH_MAX = 48;
const CAPACITY_MIN = 256;
const CAPACITY_HINT_MAX = 65_536;

/** The bytes are not a valid record: they end too early, or a field has an impossible value. */
export class JuteError extends Error {
  override readonly name = 'JuteError';
}

/** Reads Jute values from a range of a buffer. Every method throws `JuteError` on invalid input. */
export class JuteReader {
  bytes: Buffer;
  /** The offset of the next value in `bytes`. */
  at: number;
  end: number;

  constructor(bytes: Buffer = NO_BYTES, start = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  /** Points the reader at another range, which avoids an allocation for each record. */
  reset(bytes: Buffer = NO_BYTES, start = 0, end = bytes.length): this {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    return this;
  }

  /** The number of unread bytes. */
  get left(): number {
    return this.end - this.at;
  }

  /** Skips `length` bytes and returns the offset at which they start. */
  skip(length: number): number {
    const { at } = this;
    if (length < 0 || length > this.end - at) {
      throw new JuteError(`a field of ${length} bytes does not fit the remaining ${this.end - at} bytes`);
    }
    this.at = at + length;
    return at;
  }

  bool(): boolean {
    return this.bytes[this.skip(1)] !== 0;
  }

  int(): number {
    const { bytes } = this;
    const at = this.skip(4);
    return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  }

  /** Reads an int64. The result is exact if its magnitude is below 2^53. */
  long(): number {
    return this.int() * TWO_TO_32 + (this.int() >>> 0);
  }

  /** Reads an int64 as two unsigned halves: a zxid or a session ID. */
  zxid(): Zxid {
    return { epoch: this.int() >>> 0, counter: this.int() >>> 0 };
  }

  /** Returns a view of the input, not a copy. */
  buffer(): Buffer | null {
    const length = this.int();
    return length === -1 ? null : this.bytes.subarray(this.skip(length), this.at);
  }

  /** Reads a string. Null is returned as the empty string, which some clients encode as null. */
  text(): string {
    const length = this.int();
    return length === -1 ? '' : this.bytes.toString('utf8', this.skip(length), this.at);
  }

  /** Reads a vector whose items take at least one byte each. Null is returned as empty. */
  vector<T>(readItem: (reader: this) => T): T[] {
    const count = this.int();
    if (count < -1 || count > this.left) {
      throw new JuteError(`a vector of ${count} items does not fit the remaining ${this.left} bytes`);
    }
    const items: T[] = [];
    while (items.length < count) items.push(readItem(this));
    return items;
  }

  /** Reads a stat in the layout of the client protocol. Snapshots use a different layout. */
  stat(): Stat {
    return {
      czxid: this.zxid(),
      mzxid: this.zxid(),
      ctimeMs: this.long(),
      mtimeMs: this.long(),
      version: this.int(),
      cversion: this.int(),
      aversion: this.int(),
      ephemeralOwner: this.zxid(),
      dataLength: this.int(),
      numChildren: this.int(),
      pzxid: this.zxid(),
    };
  }
}

/** Appends Jute values to a growing buffer. It holds no memory before the first value. */
export class JuteWriter {
  /** The content is `bytes` up to `length`. Lower `length` to remove the last values. */
  bytes: Buffer = NO_BYTES;
  length = 0;
  /** The size of the next new buffer. It follows the last content, so that growing is rare. */
  #capacityHint = CAPACITY_MIN;

  /** Returns the content without copying it, and leaves the writer empty. */
  take(): Buffer {
    const content = this.bytes.subarray(0, this.length);
    this.#capacityHint = Math.min(CAPACITY_HINT_MAX, CAPACITY_MIN + this.length + (this.length >> 2));
    this.bytes = NO_BYTES;
    this.length = 0;
    return content;
  }

  /** Makes space for `count` more bytes at once, because growing copies the content. */
  reserve(count: number): void {
    this.length = this.#append(count);
  }

  /** Starts a length-prefixed frame. Pass the result to `endFrame`. */
  beginFrame(): number {
    return this.#append(4);
  }

  endFrame(start: number): this {
    return this.setInt(start, this.length - start - 4);
  }

  /** Overwrites an int32 that was written at the offset `at`. */
  setInt(at: number, value: number): this {
    putInt(this.bytes, at, value);
    return this;
  }

  bool(value: boolean): this {
    const at = this.#append(1);
    this.bytes[at] = value ? 1 : 0;
    return this;
  }

  int(value: number): this {
    return this.setInt(this.#append(4), value);
  }

  /** Writes an integer whose magnitude is below 2^53 as an int64. */
  long(value: number): this {
    const at = this.#append(8);
    putLong(this.bytes, at, value);
    return this;
  }

  zxid(zxid: Zxid): this {
    const at = this.#append(8);
    putZxid(this.bytes, at, zxid);
    return this;
  }

  /** Copies a range of bytes, without a length prefix. */
  raw(source: Uint8Array, start = 0, end = source.length): this {
    let at = this.#append(end - start);
    const { bytes } = this;
    if (end - start <= SHORT_LENGTH_MAX) for (let from = start; from < end; from++) bytes[at++] = source[from]!;
    else bytes.set(end - start === source.length ? source : source.subarray(start, end), at);
    return this;
  }

  buffer(value: Uint8Array | null): this {
    return value === null ? this.int(-1) : this.int(value.length).raw(value);
  }

  text(value: string): this {
    const isShort = value.length <= SHORT_LENGTH_MAX;
    const start = this.#append(4 + (isShort ? 3 * value.length : Buffer.byteLength(value)));
    if (isShort) this.length = writeUtf8(value, this.bytes, start + 4);
    else this.bytes.write(value, start + 4);
    return this.endFrame(start);
  }

  texts(values: readonly string[]): this {
    this.int(values.length);
    for (const value of values) this.text(value);
    return this;
  }

  stat(stat: Stat): this {
    const at = this.#append(STAT_BYTES);
    const { bytes } = this;
    putZxid(bytes, at, stat.czxid);
    putZxid(bytes, at + 8, stat.mzxid);
    putLong(bytes, at + 16, stat.ctimeMs);
    putLong(bytes, at + 24, stat.mtimeMs);
    putInt(bytes, at + 32, stat.version);
    putInt(bytes, at + 36, stat.cversion);
    putInt(bytes, at + 40, stat.aversion);
    putZxid(bytes, at + 44, stat.ephemeralOwner);
    putInt(bytes, at + 52, stat.dataLength);
    putInt(bytes, at + 56, stat.numChildren);
    putZxid(bytes, at + 60, stat.pzxid);
    return this;
  }

  /** Extends the content by `count` bytes and returns their offset. May replace `bytes`. */
  #append(count: number): number {
    const at = this.length;
    if (at + count > this.bytes.length) {
      // While it waits for a slow client, a slice of Node.js's pool would keep all 64 KiB.
      const larger = Buffer.allocUnsafeSlow(Math.max(this.#capacityHint, 2 * at + count + CAPACITY_MIN));
      if (at > 0) this.bytes.copy(larger, 0, 0, at);
      this.bytes = larger;
    }
    this.length = at + count;
    return at;
  }
}

function putInt(bytes: Buffer, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function putLong(bytes: Buffer, at: number, value: number): void {
  putInt(bytes, at, Math.floor(value / TWO_TO_32));
  putInt(bytes, at + 4, value);
}

function putZxid(bytes: Buffer, at: number, { epoch, counter }: Zxid): void {
  putInt(bytes, at, epoch);
  putInt(bytes, at + 4, counter);
}
