import { crc32 } from 'node:zlib';
import { BlockMaker, sampleMemberList } from '@zkl/consensus/testing';
import { joinOperations, type Block } from '@zkl/consensus';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeRecord, encodeRecord, recordOf } from './record.ts';

const uint32 = fc.integer({ min: 0, max: 0xffff_ffff });

const blocks: fc.Arbitrary<Block> = fc
  .record({
    epoch: uint32,
    leader: fc.integer({ min: 1, max: 65_535 }),
    firstCounter: fc.integer({ min: 1, max: 0x8000_0000 }),
    count: fc.integer({ min: 1, max: 0x7fff_ffff }),
    prevEpoch: uint32,
    prevCounter: uint32,
    committedEpoch: uint32,
    committedCounter: uint32,
    timeMs: fc.double({ min: -8.64e15, max: 8.64e15, noNaN: true }),
    payload: fc.uint8Array({ maxLength: 300 }),
  })
  .map((block) => ({
    ...block,
    count: Math.min(block.count, Math.max(1, block.payload.byteLength)),
    record: undefined,
  }));

describe('a log record', () => {
  it('has kind 1 for a members block, and is invalid with an unknown kind or a malformed list', () => {
    const withKind = (block: Block, kind: number): Uint8Array => {
      const record = Buffer.from(encodeRecord(block));
      record.writeUInt32LE(kind, 44);
      record.writeUInt32LE(crc32(record.subarray(8)), 4);
      return new Uint8Array(record);
    };
    const maker = new BlockMaker();
    const [writes, members] = [maker.next(), maker.nextMembers(sampleMemberList(3))];
    expect([writes, members].map(encodeRecord)).toEqual([withKind(writes, 0), withKind(members, 1)]);
    expect(() => decodeRecord(withKind(writes, 2))).toThrow(/unknown kind 2/);
    expect(() => decodeRecord(withKind(writes, 1))).toThrow(/not a valid record: invalid member list/);
  });

  it('decodes to the original block at any offset in a buffer', async () => {
    await fc.assert(
      fc.property(blocks, fc.nat(70), (block, offset) => {
        const record = encodeRecord(block);
        const bytes = new Uint8Array(offset + record.byteLength + 10);
        bytes.set(record, offset);
        const decoded = decodeRecord(bytes, offset);
        expect(decoded.end).toBe(offset + record.byteLength);
        expect({ ...decoded.block, record: undefined }).toEqual(block);
        expect(decoded.block.record).toEqual(record);
      }),
    );
  });

  it("a block's log record is encoded only once", () => {
    const block = new BlockMaker().next();
    expect(recordOf(block)).toBe(recordOf(block));
    expect(block.record).toBe(recordOf(block));
  });

  it('is the same whether or not its payload was copied', () => {
    const operation = new Uint8Array(70_000).fill(5);
    const block = { ...new BlockMaker().next(), payload: joinOperations([operation], operation.byteLength) };
    const copied = encodeRecord({ ...block, payload: block.payload.slice() });
    const made = encodeRecord(block);
    expect(made.buffer).toBe(block.payload.buffer);
    expect(Buffer.compare(made, copied)).toBe(0);
    // Encoding another block with the same payload must not overwrite the first record's header.
    encodeRecord({ ...block, epoch: 9 });
    expect(Buffer.compare(made, copied)).toBe(0);
  });

  it('is rejected if any bit is flipped, or if it is truncated anywhere', () => {
    const record = encodeRecord(new BlockMaker().next({ payloadBytes: 40 }));
    for (let bit = 0; bit < record.byteLength * 8; bit += 1) {
      const flipped = record.slice();
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(() => decodeRecord(flipped)).toThrow(expect.objectContaining({ code: 'RECORD_INVALID' }));
    }
    for (let length = 0; length < record.byteLength; length += 1) {
      expect(() => decodeRecord(record.slice(0, length))).toThrow(expect.objectContaining({ code: 'RECORD_INVALID' }));
    }
  });

  it('with out-of-range fields is rejected, even if its checksum is correct', () => {
    const block = new BlockMaker().next();
    for (const wrong of [
      { count: 0 },
      { firstCounter: 0 },
      { leader: 0 },
      { leader: 65_536 },
      { timeMs: Number.NaN },
      { timeMs: 8.65e15 },
      { count: 21 },
      { firstCounter: 0xffff_ffff, count: 2 },
    ]) {
      expect(() => decodeRecord(encodeRecord({ ...block, ...wrong }))).toThrow(
        expect.objectContaining({ code: 'RECORD_INVALID' }),
      );
    }
  });

  it('random bytes are rejected as a log record', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(250), (bytes, offset) => {
        expect(() => decodeRecord(bytes, offset)).toThrow(expect.objectContaining({ code: 'RECORD_INVALID' }));
      }),
    );
  });
});
