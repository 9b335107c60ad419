import { JuteError, JuteReader } from '../jute.ts';
import { adler32 } from './adler32.ts';
import { FormatError } from './import-error.ts';

/** Limits the memory that a corrupt length can claim. ZooKeeper's own default limit is 1 MiB. */
export const RECORD_BYTES_MAX = 1 << 27;

const FILE_VERSION = 2;

/** Reads a file in chunks, and holds only the part that has not been decoded yet. */
export class ChunkedInput {
  /** Reads the buffered bytes. Views of them stay valid, because buffers are never reused. */
  readonly reader = new JuteReader();
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #hasChecksum: boolean;
  #discardedBytes = 0;
  #checksum = 1;

  /** @param hasChecksum - Whether `checksum` is needed, which costs a pass over all bytes. */
  constructor(chunks: AsyncIterator<Uint8Array>, hasChecksum: boolean) {
    this.#chunks = chunks;
    this.#hasChecksum = hasChecksum;
  }

  /** The offset of the next byte in the file. */
  get position(): number {
    return this.#discardedBytes + this.reader.at;
  }

  /** The Adler-32 of all bytes before `position`. */
  get checksum(): number {
    return adler32(this.reader.bytes, 0, this.reader.at, this.#checksum);
  }

  /** Buffers at least `count` unread bytes. Returns false if the file ends before. */
  async fill(count: number): Promise<boolean> {
    const { reader } = this;
    if (reader.left >= count) return true;
    const parts: Uint8Array[] = [reader.bytes.subarray(reader.at)];
    for (let length = reader.left; length < count;) {
      const chunk = await this.#chunks.next();
      if (chunk.done === true) break;
      parts.push(chunk.value);
      length += chunk.value.length;
    }
    if (this.#hasChecksum) this.#checksum = this.checksum;
    this.#discardedBytes += reader.at;
    return reader.reset(Buffer.concat(parts)).left >= count;
  }

  /**
   * Calls `readRecord` until it returns false. A call that runs out of bytes is repeated with more
   * of them, so it must have no effect until it has read its whole record.
   *
   * @throws FormatError if a record is malformed or the file ends within it.
   */
  async readRecords(readRecord: (reader: JuteReader) => boolean): Promise<void> {
    const { reader } = this;
    for (;;) {
      let start = reader.at;
      try {
        while (readRecord(reader)) start = reader.at;
        return;
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
      }
      reader.at = start;
      const { left } = reader;
      if (left < RECORD_BYTES_MAX) await this.fill(2 * left + 1);
      if (reader.left === left) throw new FormatError(`is cut off or damaged at byte ${this.position}`);
    }
  }

  /** Reads the header that snapshots and logs share. Returns false if the file is shorter. */
  async readHeader(magic: 'ZKSN' | 'ZKLG'): Promise<boolean> {
    if (!(await this.fill(16))) return false;
    const { reader } = this;
    if (reader.bytes.toString('latin1', reader.skip(4), reader.at) !== magic) {
      throw new FormatError(`does not start with "${magic}"`);
    }
    const version = reader.int();
    if (version !== FILE_VERSION) throw new FormatError(`has format ${version}, but zkl reads format ${FILE_VERSION}`);
    // The database id, which ZooKeeper does not use.
    reader.skip(8);
    return true;
  }
}
