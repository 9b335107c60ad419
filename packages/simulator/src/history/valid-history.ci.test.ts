import { seedRange } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { checkHistory } from './check-history.ts';
import { formatHistory, parseHistory } from './json-lines.ts';
import { validHistory } from '../testing/history/valid-history.ts';

it.each([0, 10])(
  'checkHistory accepts the histories of a correct cluster, with %i percent of writes unanswered',
  (unknownPercent) => {
    let undecided = 0;
    for (const seed of seedRange(25)) {
      const history = validHistory({ seed, unknownPercent });
      const { faults, replayUndecided, searchUndecided } = checkHistory(parseHistory(formatHistory(history)), {
        searchWorkMax: 300_000,
      });
      expect(faults, `seed ${seed}`).toEqual([]);
      undecided += replayUndecided;
      if (unknownPercent === 0) expect(searchUndecided, `seed ${seed}`).toBe(0);
    }
    expect(undecided).toBeLessThan(unknownPercent === 0 ? 1 : 20);
  },
);
