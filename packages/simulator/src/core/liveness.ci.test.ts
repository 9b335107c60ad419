import { expect, it } from 'vitest';
import { drawLiveness } from '../shared/liveness/settings.ts';
import { runMany } from '../shared/run-many.ts';
import { CORE_LEVEL } from './simulation-level.ts';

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

it.each([
  ['a server that crashes at each write does not keep winning among slow disks', 915_001_749],
  ['a leader with a full disk and flapping links does not stay among slow disks', 925_008_005],
  ['a leader with a full disk that pauses does not stay among slow disks', 925_019_718],
])('%s', async (_name, from) => {
  const { failures } = await runMany(CORE_LEVEL, { from, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});
