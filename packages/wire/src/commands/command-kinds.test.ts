import { expect, it } from 'vitest';
import { COMMAND_KINDS, type KindName, levelToApply } from './command-kinds.ts';
import { CommandReader } from './command-reader.ts';
import { LEVEL_MAX } from './feature-levels.ts';

/** The highest feature level that a released server supports. */
const RELEASED_LEVEL_MAX = 8;

/** The kinds that released servers know, with their levels. Extend it only at a release. */
const RELEASED: Partial<Record<KindName, number>> = {
  create: 0,
  set: 0,
  delete: 0,
  deleteRecursive: 0,
  transaction: 0,
  setQuota: 0,
  registerWrite: 0,
  registerGuess: 0,
  sessionOpen: 0,
  sessionClose: 0,
  createWithParents: 3,
  put: 3,
  check: 0,
  checkAbsent: 0,
  get: 0,
  exists: 0,
  advanceSequence: 5,
  guarded: 4,
  setAcl: 4,
  reap: 0,
  sessionsExpire: 0,
  raiseLevel: 0,
  planLevel: 0,
  nameHistory: 0,
  setLimits: 1,
  as: 2,
  sessionAttach: 4,
  sessionsCheckpoint: 5,
  putWithTtl: 8,
  keepsQuotas: 8,
  createWithContainers: 8,
};

const released = Object.entries(COMMAND_KINDS).filter(([name]) => name in RELEASED);

it('keeps the feature level of each released kind', () => {
  expect(Object.fromEntries(released.map(([name, { level }]) => [name, level]))).toEqual(RELEASED);
});

it('gives any other kind a feature level that no released server supports', () => {
  const unsafe = Object.entries(COMMAND_KINDS).filter(([name, { level, isAppliedBelowLevel }]) => {
    const hasNewLevel = level > RELEASED_LEVEL_MAX && level <= LEVEL_MAX && !isAppliedBelowLevel;
    return !(name in RELEASED) && !hasNewLevel;
  });
  expect(unsafe, 'released servers cannot apply these kinds: add a level to feature-levels.ts').toEqual([]);
});

it.each([
  [{}, 0],
  [{ callerLength: 0 }, 2],
  [{ callerLength: 0, isGuarded: true }, 4],
  [{ callerLength: 0, keepsQuotas: true }, 8],
])('applies each released kind with %o from the same feature level as released servers', (fields, levelMin) => {
  const levels: Record<number, number> = { 12: 4, 13: 4, 14: 4, 15: 5, 27: 2, 28: 8, 29: 5, 30: 8, 31: 8 };
  for (const [, { number: kind }] of released) {
    const reader = Object.assign(new CommandReader(), { kind, callerLength: -1 }, fields);
    expect(levelToApply(reader), `kind ${kind}`).toBe(Math.max(levelMin, levels[kind] ?? 0));
  }
});

it.each([-1, 0])('applies a transaction that advances a sequence from level 5 (callerLength %i)', (callerLength) => {
  const fields = { kind: COMMAND_KINDS.transaction.number, callerLength, advancesSequence: true };
  expect(levelToApply(Object.assign(new CommandReader(), fields))).toBe(5);
});
