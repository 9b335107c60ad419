import { afterEach, expect, test, vi } from 'vitest';
import { BlockMaker } from '../testing/log-samples.ts';
import { textListWith } from '../testing/sample-state-machine.ts';
import { CopyingStateMachine } from './copying-state-machine.ts';

afterEach(() => void vi.restoreAllMocks());

/** A snapshot of 20 chunks, of which each takes `stepMs`. */
function setUp(chunkBytes: number, stepMs: number, isGeneratorMethod = false) {
  const source = { steps: 0, isClosed: false };
  function* chunks(): IterableIterator<Uint8Array> {
    const bytes = new Uint8Array(chunkBytes);
    try {
      while (source.steps < 20) yield bytes.fill(source.steps++);
    } finally {
      source.isClosed = true;
    }
  }
  const inner = textListWith({ snapshot: isGeneratorMethod ? chunks : () => chunks() });
  return { source, machine: new CopyingStateMachine(inner, { monotonicMs: () => source.steps * stepMs }, 100) };
}

test.each([
  ['16 MiB of a large snapshot', setUp(1 << 20, 0), 16],
  ['100 ms of a slow snapshot', setUp(1, 25), 4],
  ['two chunks whatever they cost', setUp(1, 500), 2],
  ['no more of a generator method', setUp(1 << 20, 25, true), 4],
])('reads ahead %s', (_, { source, machine }, steps) => {
  const chunks = machine.snapshot();
  expect(source.steps).toBe(steps);
  expect([...chunks].map((chunk) => chunk[0])).toEqual([...Array(20).keys()]);
});

test.each([0, 2, 7, 20])('reads the rest of a generator method before a write, after %i chunks', (length) => {
  const { source, machine } = setUp(1, 25, true);
  const chunks = machine.snapshot();
  const first = Array.from({ length }, () => chunks.next().value as Uint8Array);
  machine.apply(new BlockMaker().next({ payloadBytes: 0 }), false);
  expect(source).toEqual({ steps: 20, isClosed: true });
  expect([...first, ...chunks].map((chunk) => chunk[0])).toEqual([...Array(20).keys()]);
});

test('fails the snapshot if the rest of a generator method throws', () => {
  function* snapshot(): IterableIterator<Uint8Array> {
    yield* [Uint8Array.of(1), Uint8Array.of(2)];
    throw new Error('cannot encode');
  }
  const machine = new CopyingStateMachine(textListWith({ snapshot }), { monotonicMs: () => 0 }, 0);
  const chunks = machine.snapshot();
  machine.apply(new BlockMaker().next({ payloadBytes: 0 }), false);
  expect(() => [...chunks]).toThrow('cannot encode');
});

test('closes a snapshot that is abandoned before its first chunk', () => {
  const { source, machine } = setUp(1, 25);
  machine.snapshot().return?.();
  expect(source).toEqual({ steps: 4, isClosed: true });
});

test.each([
  [25, true, 1],
  [25, false, 0],
  [0, true, 0],
])('warns once if a write precedes an unread chunk (%i ms a chunk, write: %s)', (stepMs, hasWrite, warnings) => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const { source, machine } = setUp(1, stepMs);
  for (let round = 0; round < 2; round++) {
    source.steps = 0;
    const chunks = machine.snapshot();
    if (hasWrite) machine.apply(new BlockMaker().next({ payloadBytes: 0 }), false);
    expect([...chunks]).toHaveLength(20);
  }
  expect(warn).toHaveBeenCalledTimes(warnings);
});
