import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { describeAgain } from '../shared/report.ts';
import { testLevel } from '../testing/simulation-level-suite.ts';
import { CORE_LEVEL, runMany } from './simulation-level.ts';
import { drawSettings } from './settings.ts';

testLevel(CORE_LEVEL, {
  twice: [1, 2, 3, 17, 1127],
  seedsMin: 100,
  reached: ['sync', 'newLeader', 'upToDate', 'commit', 'readReply', 'snapshotInstalled', 'crash', 'pause', 'wipe'],
  committedMin: 1,
  operationsMin: 1,
});

it('the consensus core keeps every safety property while members change, in every kind of change', () => {
  const { failures, counts } = runMany({ from: firstSeed(), seeds: 100, members: true });
  const failed = failures.map(
    ({ seed, failure }) => `${failure?.message ?? ''}; again: ${describeAgain('core', seed, { members: true })}`,
  );
  expect(failed).toEqual([]);
  const kinds = [
    'jointList',
    'change:committed',
    'transfer:transferred',
    'rejoined',
    'restored',
    'scaled',
    'staleCopy',
  ];
  expect(kinds.filter((kind) => !counts.has(kind))).toEqual([]);
});

it('the simulator never wipes a disk that a pending member list needs for its quorum', () => {
  expect(runMany({ from: 1_033_893, seeds: 1, members: true }).failures).toEqual([]);
});

it("about a quarter of the simulator's seeds have membership changes, unless an option decides", () => {
  const changing = (members?: boolean): number =>
    Array.from({ length: 400 }, (_, seed) => drawSettings(seed, { members })).filter((drawn) => drawn.members).length;
  expect([changing(true), changing(false)]).toEqual([400, 0]);
  expect(changing()).toBeGreaterThan(70);
  expect(changing()).toBeLessThan(130);
});
