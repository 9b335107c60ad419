import { expect, it } from 'vitest';
import { drawLiveness } from '../shared/liveness/settings.js';
import { runMany } from '../shared/run-many.js';
import { CORE_LEVEL } from './simulation-level.js';

it('a leader whose disk is exactly six times slower than the others may commit at its own pace', async () => {
  const { failures } = await runMany(CORE_LEVEL, { from: 2_082_001_769, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});

it('permanent faults spare a quorum of a member list that is committed but not yet applied', async () => {
  const from = 1_008_469_749;
  const override = { liveness: { ...drawLiveness(from), scene: undefined } };
  const { failures } = await runMany(CORE_LEVEL, { from, seeds: 1, liveness: true, override });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});

it('a leader with a hung disk steps down although the last ack of a waiting follower was slow', async () => {
  const { failures } = await runMany(CORE_LEVEL, { from: 1_008_660_388, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});

it('a follower leaves a slow leader whose commits are only a few votes of a looking server apart', async () => {
  const { failures } = await runMany(CORE_LEVEL, { from: 1_008_863_172, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});
