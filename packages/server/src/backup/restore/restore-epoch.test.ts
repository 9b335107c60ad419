import fc from 'fast-check';
import { expect, it } from 'vitest';
import { restoreEpoch } from './restore-epoch.js';

const DAY_MS = 86_400_000;

it('starts a later restore of the same day above every epoch of the earlier one', () => {
  fc.assert(
    fc.property(fc.nat(1_000_000), fc.nat(30_000), fc.nat(80_000), fc.nat(6_000), (known, day, second, elections) => {
      const firstMs = day * DAY_MS + second * 1_000;
      const first = restoreEpoch(known, firstMs);
      expect(first).toBeGreaterThanOrEqual(known + 65_536);
      expect(restoreEpoch(known, firstMs + (elections + 1) * 1_000)).toBeGreaterThan(first + elections);
    }),
  );
});

it('keeps fencing tokens within 53 bits for 13 restores', () => {
  let epoch = 1_000;
  for (let restores = 0; restores < 13; restores++) epoch = restoreEpoch(epoch, DAY_MS - 1);
  expect(epoch).toBeLessThan(2 ** 21);
});
