import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FrameCursor } from '../frames/frame-cursor.ts';
import { FrameReader } from '../frames/frame-reader.ts';
import { FrameWriter } from '../frames/frame-writer.ts';
import { decodeDigestMessage, encodeDigestMessage, type DigestMessage } from './digest-codec.ts';

const u32 = fc.integer({ min: 0, max: 0xffff_ffff });
const zxid = fc.record({ epoch: u32, counter: u32 });
const digest = fc.uint8Array({ minLength: 8, maxLength: 8 }).map((bytes) => Buffer.from(bytes).toString('hex'));
const point = fc.record({ zxid, digest });
const word: fc.Arbitrary<DigestMessage> = fc.oneof(
  fc.record({
    kind: fc.constant('mark' as const),
    epoch: u32,
    point,
    durable: zxid,
    verdict: fc.constantFrom('unknown' as const, 'agrees' as const, 'differs' as const, 'undecided' as const),
  }),
  fc.record({ kind: fc.constant('answer' as const), zxid, digest: fc.option(digest, { nil: undefined }) }),
  fc.record({ kind: fc.constant('resync' as const), epoch: u32, point, agreeing: fc.array(u32, { maxLength: 9 }) }),
);

function framesOf(words: readonly DigestMessage[]): Buffer[] {
  const writer = new FrameWriter();
  for (const each of words) encodeDigestMessage(writer, each);
  const reader = new FrameReader(1 << 20);
  reader.push(Buffer.concat(writer.take()));
  const frames: Buffer[] = [];
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) frames.push(frame);
  return frames;
}

describe('words about states', () => {
  it('are read as they were written', async () => {
    await fc.assert(
      fc.property(fc.array(word, { minLength: 1, maxLength: 5 }), (words) => {
        expect(framesOf(words).map((frame) => decodeDigestMessage(new FrameCursor(frame)))).toEqual(words);
      }),
    );
  });
});
