import { seedRange } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { Random } from '@zkl/testing/virtual-time';
import { checkHistory } from './check-history.ts';
import { PLANTED_ANOMALIES } from '../testing/history/planted-anomalies.ts';
import { validHistory } from '../testing/history/valid-history.ts';

const FOUND_MIN = 3;

const valid = seedRange(24).map((seed) => ({ seed, original: validHistory({ seed }) }));

describe('the history checkers detect the planted anomaly', () => {
  it.each(PLANTED_ANOMALIES)('$name: $property', ({ property, bySearch, plant }) => {
    let planted = 0;
    for (const { seed, original } of valid) {
      if (planted === FOUND_MIN) break;
      const history = plant(original, new Random(seed, 78));
      if (history === undefined) continue;
      planted++;
      const found = checkHistory(history, { searchWorkMax: bySearch ? 2_000_000 : 0 }).faults.map(
        (fault) => fault.property,
      );
      expect(found, `seed ${seed}`).toContain(property);
      if (bySearch) expect(found, `seed ${seed}`).toContain('linearizable');
    }
    expect(planted).toBeGreaterThan(0);
  });
});
