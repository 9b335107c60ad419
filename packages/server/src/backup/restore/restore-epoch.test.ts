import fc from 'fast-check';
import { expect, it } from 'vitest';
import { restoreEpoch } from './restore-epoch.js';

const WEEK_MS = 7 * 86_400_000;

it('starts a later restore of the same week above every epoch of the earlier one', () => {
  const known = fc.integer({ min: 1, max: 5_000 });
  fc.assert(
    fc.property(known, known, fc.nat(5_000), fc.nat(WEEK_MS / 2), fc.nat(9_000), (one, other, week, ms, elections) => {
      const firstMs = week * WEEK_MS + ms;
      const second = restoreEpoch(other, firstMs + (elections + 1) * 10_000);
      expect(second).toBeGreaterThan(restoreEpoch(one, firstMs) + elections);
    }),
  );
});

it('skips at least 65,536 epochs at any time', () => {
  fc.assert(fc.property(fc.nat(), fc.nat(), (known, nowMs) => restoreEpoch(known, nowMs) >= known + 65_536));
});

it('keeps fencing tokens within 53 bits for 15 restores', () => {
  let epoch = 1;
  for (let restores = 0; restores < 15; restores++) epoch = restoreEpoch(epoch, WEEK_MS - 1) + 1_000;
  expect(epoch).toBeLessThan(2 ** 21);
});
