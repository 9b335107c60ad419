import { expect, it } from 'vitest';
import { BlockMaker } from '../testing/log-samples.js';
import { MemoryLogStore } from '../memory/index.js';
import { endOf, type Block } from '../core/block.js';
import { Applier } from './applier.js';

/** An applier with one committed block, and the turns that it asked for. */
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
    resultsWanted: () => false,
    onResults: () => undefined,
    onApplied: () => undefined,
    onRestored: () => undefined,
    onFatal: (error) => failures.push(error),
  });
  applier.commitTo(endOf(block));
  return { applier, block, turns, failures };
}

it('applies at once, and only once, when asked to while it was to apply in the next turn', () => {
  const applied: Block[] = [];
  const { applier, block, turns } = withOneBlock((one) => applied.push(one));
  applier.runInNextTurn();
  expect(applied).toEqual([]);
  // As when the role ends: what was committed is answered before that.
  applier.run();
  expect(applied).toEqual([block]);
  for (const turn of turns) turn();
  expect(applied).toEqual([block]);
});

it('tells its owner of a fault of the state machine, also in a turn of its own', () => {
  const { applier, turns, failures } = withOneBlock(() => {
    throw new Error('a fault');
  });
  applier.runInNextTurn();
  for (const turn of turns) turn();
  expect(failures.map(({ message }) => message)).toEqual(['a fault']);
});

it('tells its owner when there is no block that leads on, in place of asking for ever', () => {
  const { applier, turns, failures } = withOneBlock(() => undefined, false);
  applier.runInNextTurn();
  for (const turn of turns) turn();
  expect(failures.map(({ message }) => message)).toEqual([
    expect.stringContaining('the log lacks the committed blocks from'),
  ]);
});
