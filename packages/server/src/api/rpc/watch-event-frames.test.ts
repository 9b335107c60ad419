import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { AttachResponseSchema, ChangeType, WatchBatchSchema, WatchResponseSchema } from '@zkl/protocol';
import { FRAME_HEAD_BYTES } from '@zkl/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { EncodedBatch } from '../../coordination/watch/shared-events.ts';
import { decodeBatch } from '../../testing/test-tree.ts';
import { frameOf } from '../grpc/grpc-body.ts';
import { batchFrame, batchFrameHead, eventsFrame, sharedFrame } from './watch-event-frames.ts';

const ids = fc.array(fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 1, max: 0xffff_ffff })), {
  maxLength: 200,
});
const event = fc.record({ path: fc.string(), data: fc.uint8Array({ maxLength: 20_000 }) });
const batch = fc.array(event, { minLength: 1, maxLength: 3 }).map(batchOf);

function batchOf(events: readonly { path: string }[]): EncodedBatch {
  const message = create(WatchBatchSchema, {
    zxid: 7n,
    events: events.map((one) => ({ type: ChangeType.SET, ...one })),
  });
  return { body: toBinary(WatchBatchSchema, message) };
}

it('makes the bytes that the schema makes', async () => {
  const step = fc.array(fc.record({ batches: fc.array(batch, { maxLength: 3 }), ids }), { maxLength: 3 });
  await fc.assert(
    fc.property(step, fc.uint8Array(), (all, replies) => {
      const events = all.flatMap((one) => one.batches.map((encoded) => decodeBatch(encoded, one.ids)));
      const expected = frameOf(toBinary(AttachResponseSchema, create(AttachResponseSchema, { events, replies })));
      const rest = toBinary(AttachResponseSchema, create(AttachResponseSchema, { replies }));
      expect(eventsFrame(all, rest)).toEqual(expected);
    }),
  );
});

it('makes the same frame of a batch in one part and in two, for one stream after another', async () => {
  await fc.assert(
    fc.property(batch, fc.array(ids, { minLength: 1, maxLength: 4 }), (one, idLists) => {
      for (const own of idLists) {
        const expected = eventsFrame([{ batches: [one], ids: own }]);
        expect(batchFrame(one, own)).toEqual(expected);
        expect(Buffer.concat([batchFrameHead(one, own), one.body])).toEqual(expected);
      }
    }),
  );
});

it('makes a WatchResponse of a batch without ids', () => {
  const one = batchOf([{ path: '/a' }]);
  expect(fromBinary(WatchResponseSchema, batchFrame(one, []).subarray(FRAME_HEAD_BYTES)).batch).toEqual(
    decodeBatch(one),
  );
});

it('is the same bytes for streams whose watches have the same ids', () => {
  const batches = [batchOf([{ path: '/a' }])];
  const first = sharedFrame({ batches, ids: [1] });
  expect(sharedFrame({ batches, ids: [1] })).toBe(first);
  expect(sharedFrame({ batches, ids: [2] })).not.toBe(first);
});
