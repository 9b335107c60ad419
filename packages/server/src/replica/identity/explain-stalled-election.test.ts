import { expect, it } from 'vitest';
import { describeEmptyDirectories } from './explain-stalled-election.ts';

it('names who has no vote, and who has the data', () => {
  const words = describeEmptyDirectories([
    { id: 3, empty: false },
    { id: 2, empty: true },
    { id: 1, empty: true },
  ]);
  expect(words).toMatch(/^servers 1, 2 cannot vote: their data directories are empty, while there is data on server 3/);
  expect(words).toContain('zkl-server restore');
});

it('is silent where all are empty, or none is', () => {
  const both = (empty: boolean) => [1, 2, 3].map((id) => ({ id, empty }));
  expect(describeEmptyDirectories(both(true))).toBeUndefined();
  expect(describeEmptyDirectories(both(false))).toBeUndefined();
});
