import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { nextVoters } from './next-voters.ts';

it.each([
  ['one ready observer does not make two voters', [1], [], [2], [1]],
  ['two ready observers make three voters', [1], [], [3, 2], [1, 2, 3]],
  ['the preferred observer makes an even number odd', [1, 2], [], [4, 3], [1, 2, 4]],
  ['a silent voter stays without a replacement', [1, 2, 3], [2], [], [1, 2, 3]],
  ['a ready observer replaces a silent voter', [1, 2, 3], [2], [4], [1, 3, 4]],
  ['replacement comes before growth', [1, 2, 3], [2], [4, 5], [1, 3, 4]],
  ['a voter is not promoted again', [1, 2], [], [2], [1, 2]],
])('nextVoters: %s', (_, voters, silent, ready, expected) => {
  expect(nextVoters({ voters, silent, ready })).toEqual(expected);
});

it('nextVoters keeps every responsive voter, never shrinks, and grows only to an odd number', async () => {
  const ids = [1, 2, 3, 4, 5, 6, 7];
  const some = fc.subarray(ids);
  await fc.assert(
    fc.property(fc.subarray(ids, { minLength: 1 }), some, some, (voters, silent, ready) => {
      const next = nextVoters({ voters, silent, ready });
      expect(next).toEqual(expect.arrayContaining(voters.filter((id) => !silent.includes(id))));
      expect(new Set(next).size).toBe(next.length);
      expect(next.length === voters.length || (next.length > voters.length && next.length % 2 === 1)).toBe(true);
    }),
  );
});
