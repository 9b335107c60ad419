import { create, toBinary } from '@bufbuild/protobuf';
import { ChangeType, WatchBatchSchema } from '@zkl/protocol';
import { ByteWriter } from '@zkl/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { zxidToBigint } from '../../base/zxid-codec.ts';
import { writeBatchZxid, writeEvent } from './event-codec.ts';
import { statToProto } from './stat-codec.ts';
import { FLAG_DATA, FLAG_PREVIOUS, FLAG_STAT } from './watch-spec.ts';

const TYPES = { created: ChangeType.CREATED, set: ChangeType.SET, deleted: ChangeType.DELETED };

const word = fc.oneof(fc.constant(0), fc.nat(200), fc.integer({ min: 0, max: 0xffff_ffff }));
const zxid = fc.record({ epoch: word, counter: word });
const int32 = word.map((value) => value | 0);
const timeMs = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const data = fc.option(fc.constantFrom(0, 1, 127, 128, 20_000).map((length) => new Uint8Array(length).fill(length)));
const change = fc.record({
  type: fc.constantFrom('created', 'set', 'deleted'),
  path: fc.string({ unit: 'grapheme', maxLength: 200 }).map((name) => `/${name}`),
  data,
  previousData: data,
  stat: fc.record({
    czxid: zxid,
    mzxid: zxid,
    ctimeMs: timeMs,
    mtimeMs: timeMs,
    version: int32,
    cversion: int32,
    aversion: int32,
    ephemeralOwner: zxid,
    dataLength: fc.nat(),
    numChildren: fc.nat(),
    pzxid: zxid,
  }),
});

it('encodes a batch byte for byte as the schema does', async () => {
  await fc.assert(
    fc.property(zxid, change, fc.nat(FLAG_DATA | FLAG_STAT | FLAG_PREVIOUS), (at, one, flags) => {
      const out = new ByteWriter();
      writeBatchZxid(at, out);
      writeEvent({ ...one, pathBytes: Buffer.from(one.path) }, flags, out);
      const has = (flag: number): boolean => (flags & flag) !== 0;
      const event = {
        type: TYPES[one.type],
        path: one.path,
        ...(has(FLAG_STAT) && { stat: statToProto(one.stat) }),
        ...(has(FLAG_DATA) && one.type !== 'deleted' && one.data && { data: one.data }),
        ...(has(FLAG_PREVIOUS) && one.type !== 'created' && one.previousData && { previousData: one.previousData }),
      };
      const expected = toBinary(
        WatchBatchSchema,
        create(WatchBatchSchema, { zxid: zxidToBigint(at), events: [event] }),
      );
      expect(Buffer.compare(out.content(), expected)).toBe(0);
    }),
    { numRuns: 500 },
  );
});

it('a number is complete wherever the buffer ends', () => {
  const encode = (offset: number) => {
    const out = new ByteWriter(64);
    out.raw(new Uint8Array(offset));
    writeBatchZxid({ epoch: 0xffff_ffff, counter: 1 }, out);
    return [...out.content().subarray(offset)];
  };
  for (let offset = 50; offset <= 64; offset++) expect(encode(offset)).toEqual(encode(0));
});
