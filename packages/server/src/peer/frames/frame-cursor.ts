import { crc32 } from 'node:zlib';
import type { Zxid } from '@zkl/consensus';
import { checkedBytes, FRAME_FIXED_BYTES } from './frame.ts';
import { PeerError } from '../peer-error.ts';

const TWO_TO_32 = 0x1_0000_0000;
const U53_HIGH_MAX = 0x1f_ffff;

/**
 * Reads the fields of one frame in order. A missing or invalid field throws a `PeerError` with the
 * code `MALFORMED_FRAME`.
 */
export class FrameCursor {
  readonly kind: number;
  /** The bytes of the whole frame, starting at its checksum. */
  readonly frame: Buffer;
  #at = FRAME_FIXED_BYTES;

  /**
   * Verifies the frame's checksum, and throws a `PeerError` with the code `CORRUPT_FRAME` if it is
   * wrong. `frame` starts at the checksum, without the length prefix.
   */
  constructor(frame: Buffer) {
    this.kind = frame.readUInt8(4);
    const checked = frame.subarray(4, checkedBytes(this.kind, frame.byteLength));
    if (crc32(checked, frame.byteLength) !== frame.readUInt32LE(0)) {
      throw new PeerError('CORRUPT_FRAME', `a peer frame of ${frame.byteLength} bytes has a wrong checksum`);
    }
    this.frame = frame;
  }

  get offset(): number {
    return this.#at;
  }

  get remaining(): number {
    return this.frame.byteLength - this.#at;
  }

  u8(): number {
    return this.frame.readUInt8(this.#advance(1));
  }

  u16(): number {
    return this.frame.readUInt16LE(this.#advance(2));
  }

  u32(): number {
    return this.frame.readUInt32LE(this.#advance(4));
  }

  zxid(): Zxid {
    return { epoch: this.u32(), counter: this.u32() };
  }

  u53(): number {
    const low = this.u32();
    const high = this.u32();
    if (high > U53_HIGH_MAX) throw this.fault('an integer field exceeds 53 bits');
    return high * TWO_TO_32 + low;
  }

  /** Reads `length` bytes. The result shares memory with the frame. */
  bytes(length: number): Buffer {
    const at = this.#advance(length);
    return this.frame.subarray(at, at + length);
  }

  /** Reads a one-byte index and returns that element of `values`. */
  choice<T>(values: readonly T[]): T {
    const index = this.u8();
    const value = values[index];
    if (value === undefined) throw this.fault(`an enum field has the unknown value ${index}`);
    return value;
  }

  bool(): boolean {
    return this.choice(BOOLS);
  }

  /** Advances to `offset`, to skip bytes that another decoder has read directly from `frame`. */
  moveTo(offset: number): void {
    this.#advance(offset - this.#at);
  }

  /** Throws if the frame has unread bytes left. */
  end(): void {
    if (this.remaining !== 0) throw this.fault(`${this.remaining} extra bytes follow the last field`);
  }

  fault(problem: string): PeerError {
    return new PeerError('MALFORMED_FRAME', `malformed peer frame of kind ${this.kind}: ${problem}`);
  }

  #advance(bytes: number): number {
    const at = this.#at;
    if (bytes < 0 || bytes > this.frame.byteLength - at) throw this.fault('it ends before its last field');
    this.#at = at + bytes;
    return at;
  }
}

const BOOLS = [false, true] as const;
