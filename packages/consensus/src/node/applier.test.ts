import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { BlockMaker } from '../testing/log-samples.ts';
import { MemoryLogStore } from '../memory/index.ts';
import { endOf, type Block } from '../core/block.ts';
import { Applier, type ApplierOptions } from './applier.ts';
import { systemClock } from './system-clock.ts';

/** Creates an applier with one committed block, and records the callbacks that it schedules. */
function withOneBlock(apply: (block: Block) => void, inMemory = true, options: Partial<ApplierOptions<number>> = {}) {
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
    isLongWrite: () => false,
    afterLongWrite: () => undefined,
    resultsWanted: () => false,
    onResults: () => undefined,
    onApplied: () => undefined,
    beforeRestore: () => Promise.resolve(),
    onRestored: () => undefined,
    onFatal: (error) => failures.push(error),
    ...options,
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

it.each([{ prevEpoch: 1 }, { prevCounter: 1 }])('the applier refuses a block after a gap: %j', (gap) => {
  const { applier, block } = withOneBlock(() => expect.unreachable());
  Object.assign(block, gap);
  expect(() => applier.run()).toThrow('does not directly follow');
});

it.each(['stopped', 'delayed'])('the applier applies nothing while it is %s', (state) => {
  const { applier } = withOneBlock(vi.fn(), true, { mayApply: () => state !== 'delayed' });
  if (state === 'stopped') applier.stop();
  applier.run();
  expect(applier.isBehind).toBe(true);
});

it.each([
  ['after', 1, 1],
  ['before', 0, 0],
  ['during', 1, 0],
])('the applier that stops %s a disk read reads %i times, and applies %i blocks', async (when, reads, blocks) => {
  const [logStore, apply] = [new MemoryLogStore(), vi.fn()];
  const { applier, block, turns, failures } = withOneBlock(apply, false, {
    logStore,
    fromMemory: () => ({ kind: 'gone' }),
    memoryStart: () => ({ epoch: 1, counter: 1 }),
  });
  const read = vi.spyOn(logStore, 'read').mockResolvedValue({ kind: 'blocks', blocks: [block] });
  applier.run();
  applier.run();
  if (when === 'before') applier.stop();
  for (const turn of turns) turn();
  if (when === 'during') applier.stop();
  await nextTurn();
  expect([read.mock.calls.length, apply.mock.calls.length, failures]).toEqual([reads, blocks, []]);
});

it('the applier skips the blocks that awaited truncation when its disk read began', async () => {
  const [logStore, apply, maker] = [new MemoryLogStore(), vi.fn(), new BlockMaker()];
  const [kept, truncated] = [maker.next(), maker.next()];
  let memoryStart = endOf(kept);
  const { applier, turns } = withOneBlock(apply, false, {
    logStore,
    fromMemory: () => ({ kind: 'gone' }),
    memoryStart: () => memoryStart,
  });
  vi.spyOn(logStore, 'read').mockResolvedValue({ kind: 'blocks', blocks: [kept, truncated] });
  applier.commitTo(endOf(truncated));
  applier.run();
  turns.shift()!();
  // The truncation ends during the read, and the new blocks leave the memory.
  memoryStart = endOf(truncated);
  await nextTurn();
  expect(apply.mock.calls).toEqual([[kept]]);
});

it('the applier that stops while it opens a snapshot neither restores it nor fails', async () => {
  const [logStore, onRestored] = [new MemoryLogStore(), vi.fn()];
  await logStore.saveSnapshot({ epoch: 1, counter: 5 }, [new Uint8Array(3)]);
  vi.spyOn(logStore, 'read').mockResolvedValue({ kind: 'gone' });
  const beforeRestore = vi.fn((): Promise<void> => Promise.resolve(applier.stop()));
  const fromMemory = () => ({ kind: 'gone' }) as const;
  const { applier, turns, failures } = withOneBlock(vi.fn(), false, {
    logStore,
    fromMemory,
    beforeRestore,
    onRestored,
  });
  applier.run();
  turns.shift()!();
  await nextTurn();
  expect([beforeRestore.mock.calls.length, onRestored.mock.calls, failures]).toEqual([1, [], []]);
});

it('the applier restores only a snapshot that is newer than its state, and always closes it', async () => {
  const [logStore, events] = [new MemoryLogStore(), [] as string[]];
  const later = (event: string) => () => nextTurn().then(() => void events.push(event));
  await logStore.saveSnapshot({ epoch: 1, counter: 5 }, [new Uint8Array(3)]);
  const reader = { ...(await logStore.openSnapshot())!, close: later('closed') };
  vi.spyOn(logStore, 'openSnapshot').mockResolvedValue(reader);
  const { applier } = withOneBlock(vi.fn(), true, {
    logStore,
    beforeRestore: later('prepared'),
    onRestored: (bytes) => events.push(`${bytes} bytes`),
    onApplied: ({ counter }) => events.push(`applied ${counter}`),
  });
  await applier.restore();
  await applier.restore();
  expect(events).toEqual(['prepared', '3 bytes', 'closed', 'applied 5', 'closed']);
});

/** Applies blocks that take these times, and returns what happened in each event loop iteration. */
async function turnsOf(durationsMs: number[], source: string, betweenMs = 0): Promise<string[]> {
  const maker = new BlockMaker();
  const blocks = durationsMs.map(() => maker.next());
  const durationOf = (block: Block) => durationsMs[blocks.indexOf(block)]!;
  const logStore = new MemoryLogStore();
  vi.spyOn(logStore, 'read').mockResolvedValueOnce({ kind: 'blocks', blocks });
  const events: (string | number)[][] = [[]];
  const due: (() => void)[] = [];
  let nowMs = 0;
  const apply = (block: Block) => {
    events.at(-1)!.push(durationOf(block));
    nowMs += durationOf(block);
  };
  const { applier } = withOneBlock(apply, true, {
    logStore,
    clock: { ...systemClock, monotonicMs: () => nowMs, nextTurn: (turn) => due.push(turn) },
    fromMemory: () => (source === 'memory' ? { kind: 'blocks', blocks } : { kind: 'gone' }),
    memoryStart: () => endOf(blocks.at(-1)!),
    isLongWrite: (block) => durationOf(block) >= 100 && events.at(-1)!.push('yield') > 0,
    afterLongWrite: (durationMs) => events.at(-1)!.push(`took ${durationMs}`),
  });
  applier.commitTo(endOf(blocks.at(-1)!));
  applier.run();
  while (due.length > 0) {
    events.push([]);
    nowMs += betweenMs;
    due.shift()!();
    await nextTurn();
  }
  expect(applier.isBehind).toBe(false);
  return events.map((turn) => turn.join(', ')).filter((turn) => turn !== '');
}

describe.each(['memory', 'disk'])('the applier, with blocks from %s,', (source) => {
  it('yields between blocks, and reads them once', async () => {
    const turns = await turnsOf(Array<number>(20).fill(4), source);
    expect(turns).toEqual(Array<string>(10).fill('4, 4'));
  });

  it('gets more time than the rest of the event loop, up to 100 ms', async () => {
    expect((await turnsOf(Array<number>(20).fill(10), source, 9))[1]).toBe('10, 10, 10');
    expect((await turnsOf(Array<number>(20).fill(40), source, 500))[1]).toBe('40, 40, 40');
  });

  it('gives a long write its own iteration, after one in which the sockets can send', async () => {
    expect(await turnsOf([1, 300, 200, 1], source)).toEqual([
      '1, yield',
      '300, took 300',
      'yield',
      '200, took 200',
      '1',
    ]);
  });
});
