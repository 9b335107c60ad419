import { expect, it } from 'vitest';
import { BoundedCache } from './bounded-cache.ts';

it('computes a value again only after newer ones have filled the cache', () => {
  const cache = new BoundedCache<number>(2);
  let computed = 0;
  const values = ['a', 'b', 'a', 'c', 'b', 'a'].map((key) => cache.get(key, () => computed++));
  expect(values).toEqual([0, 1, 0, 2, 1, 3]);
});
