import { expect, it } from 'vitest';
import { testLevel } from '../testing/simulation-level-suite.ts';
import { NODE_LEVEL, runNodeSeed } from './simulation-level.ts';

testLevel(NODE_LEVEL, {
  twice: [1, 22, 585],
  seedsMin: 30,
  reached: ['upToDate', 'readReply', 'snapshot saved', 'powerLoss', 'pause', 'damage found', 'member list'],
  committedMin: 10,
  operationsMin: 10,
});

it('a leader that stops while it waits to apply its last writes lets time pass', async () => {
  expect((await runNodeSeed(1_008_458_316)).failure).toBeUndefined();
});

it('accepts the report of a membership change that the next one has already replaced', async () => {
  expect((await runNodeSeed(1_008_458_450)).failure).toBeUndefined();
});
