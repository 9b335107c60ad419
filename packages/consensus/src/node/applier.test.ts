import { expect, it } from 'vitest';
import { BlockMaker } from '../testing/log-samples.js';
import { MemoryLogStore } from '../memory/index.js';
import { endOf, type Block } from '../core/block.js';
import { Applier } from './applier.js';

/** Creates an applier with one committed block, and records the callbacks that it schedules. */
function withOneBlock(apply: (block: Block) => void, inMemory = true) {
  const block = new BlockMaker().next();
  const turns: (() => void)[] = [];
  const failures: Error[] = [];
  const applier = new Applier<number>({
    stateMachine: {
      apply: (one) => (apply(one), []),
      snapshot: () => [][Symbol.iterator](),
      restore: () => Promise.resolve(),
    },
    logStore: new MemoryLogStore(),
    clock: {
      monotonicMs: () => 0,
      wallMs: () => 0,
      every: () => () => undefined,
      nextTurn: (turn) => turns.push(turn),
    },
    fromMemory: () => ({ kind: 'blocks', blocks: inMemory ? [block] : [] }),
    memoryStart: () => ({ epoch: 0, counter: 0 }),
    mayApply: () => true,
    resultsWanted: () => false,
    onResults: () => undefined,
    onApplied: () => undefined,
    beforeRestore: () => Promise.resolve(),
    onRestored: () => undefined,
    onFatal: (error) => failures.push(error),
  });
  applier.commitTo(endOf(block));
  return { applier, block, turns, failures };
}

it('the applier applies a block exactly once when run() precedes a scheduled run', () => {
  const applied: Block[] = [];
  const { applier, block, turns } = withOneBlock((one) => applied.push(one));
  applier.runInNextTurn();
  expect(applied).toEqual([]);
  // The node calls run() like this when its role ends, to answer committed writes first.
  applier.run();
  expect(applied).toEqual([block]);
  for (const turn of turns) turn();
  expect(applied).toEqual([block]);
});

it('the applier reports a state machine exception from a scheduled run as fatal', () => {
  const { applier, turns, failures } = withOneBlock(() => {
    throw new Error('a fault');
  });
  applier.runInNextTurn();
  for (const turn of turns) turn();
  expect(failures.map(({ message }) => message)).toEqual(['a fault']);
});

it('the applier fails, instead of retrying forever, when committed blocks are missing', () => {
  const { applier, turns, failures } = withOneBlock(() => undefined, false);
  applier.runInNextTurn();
  for (const turn of turns) turn();
  expect(failures.map(({ message }) => message)).toEqual([
    expect.stringContaining('the log lacks the committed blocks from'),
  ]);
});
