import type { Block } from '../core/block.ts';
import { endOf } from '../core/block.ts';
import type { MemberList } from '../core/member-list.ts';
import { type Zxid, ZXID_ZERO } from '../core/zxid.ts';

/** Generates consecutive blocks with distinguishable contents. */
export class BlockMaker {
  #last: Zxid;
  #made = 0;

  constructor(last: Zxid = ZXID_ZERO) {
    this.#last = last;
  }

  get last(): Zxid {
    return this.#last;
  }

  /** Makes the next block follow `last`, as after a truncation or a snapshot. */
  goOnFrom(last: Zxid): void {
    this.#last = last;
  }

  /**
   * One block of `count` writes with `payloadBytes` of payload, in the last block's epoch or a
   * later one.
   */
  next(options: { count?: number; payloadBytes?: number; epoch?: number } = {}): Block {
    const { count = 1, payloadBytes = 20 } = options;
    const epoch = options.epoch ?? Math.max(this.#last.epoch, 1);
    const firstCounter = epoch === this.#last.epoch ? this.#last.counter + 1 : 1;
    const block: Block = {
      epoch,
      leader: 1 + (this.#made % 3),
      firstCounter,
      count,
      prevEpoch: this.#last.epoch,
      prevCounter: this.#last.counter,
      committedEpoch: this.#last.epoch,
      committedCounter: this.#last.counter,
      timeMs: 1_700_000_000_000 + this.#made,
      payload: pattern(payloadBytes, this.#made),
      record: undefined,
    };
    this.#made += 1;
    this.#last = endOf(block);
    return block;
  }

  /** Returns the next block, with this member list and the epoch of the previous block. */
  nextMembers(members: MemberList): Block {
    return { ...this.next({ payloadBytes: 0 }), members };
  }

  several(howMany: number, options: { count?: number; payloadBytes?: number; epoch?: number } = {}): Block[] {
    return Array.from({ length: howMany }, () => this.next(options));
  }
}

/**
 * Returns a member list of the servers 1 to `size`. With several servers it is a joint list, in
 * which server 1 leaves and the last one becomes a voter.
 */
export function sampleMemberList(size: number): MemberList {
  const ids = Array.from({ length: size }, (_, index) => index + 1);
  return {
    voters: size === 1 ? [ids] : [ids.slice(0, -1), ids.slice(1)],
    members: ids.map((id) => ({ id, address: `db${id}.example:7001`, wantsVote: id > 1 })),
    removed: size === 1 ? [] : [1],
    highestId: size + 1,
  };
}

/** Generates non-zero bytes that depend on `seed` and on their offset. */
export function pattern(length: number, seed: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => 1 + ((at * 31 + seed * 17) % 255));
}

/** Yields the bytes as consecutive views of at most `pieceBytes`. */
export async function* inPieces(bytes: Uint8Array, pieceBytes: number): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.byteLength; at += pieceBytes)
    yield await Promise.resolve(bytes.subarray(at, at + pieceBytes));
}

/**
 * A block in a form that tests can compare: without the optional cached record, and with a hash
 * instead of the payload.
 */
export interface ComparableBlock extends Omit<Block, 'payload' | 'record'> {
  readonly payload: string;
}

export function comparableBlock(block: Block): ComparableBlock {
  const { record: _, ...rest } = block;
  return { ...rest, payload: digest(block.payload) };
}

/**
 * Returns the length and the FNV-1a hash. Test runners take seconds to compare large arrays
 * directly.
 */
export function digest(bytes: Uint8Array): string {
  let hash = 0x811c_9dc5;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x0100_0193);
  return `${bytes.byteLength} bytes, ${(hash >>> 0).toString(16)}`;
}
