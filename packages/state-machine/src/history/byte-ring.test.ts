import { expect, it } from 'vitest';
import { ByteRing } from './byte-ring.ts';

it('a ring that is exactly full continues after its bytes when it is rolled back and then grows', () => {
  const ring = new ByteRing(100);
  ring.grow(10);
  ring.take(10);
  ring.rewind(ring.mark);
  expect(ring.grow(20)).toBeUndefined();
  expect(ring.take(5)).toBe(10);
});

it('a full ring that grows moves its oldest byte, and not its newest', () => {
  const ring = new ByteRing(100);
  ring.grow(3);
  for (const byte of [1, 2, 3, 4]) ring.bytes[ring.take(1)] = byte;
  const relocate = ring.grow(5)!;
  ring.bytes.set([5, 6], ring.take(2));
  expect([1, 2, 0].map((offset) => ring.bytes[relocate(offset)])).toEqual([2, 3, 4]);
});
