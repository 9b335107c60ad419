import { expect, it } from 'vitest';
import { ByteRing } from './byte-ring.js';

it('a ring that is exactly full continues after its bytes when it is rolled back and then grows', () => {
  const ring = new ByteRing(100);
  ring.grow(10);
  ring.take(10);
  ring.rewind(ring.mark);
  expect(ring.grow(20)).toBeUndefined();
  expect(ring.take(5)).toBe(10);
});
