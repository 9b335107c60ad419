import { expect, it } from 'vitest';
import { runMany } from '../shared/run-many.js';
import { CORE_LEVEL } from './level.js';

it('followers that catch up in turns replace a leader that keeps pausing', async () => {
  const { failures } = await runMany(CORE_LEVEL, { from: 79_001_180, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});
