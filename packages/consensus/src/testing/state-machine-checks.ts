import { expect, vi } from 'vitest';
import type { Block } from '../core/block.ts';
import { copyBlock } from '../node/defensive-copies.ts';
import { joinOperations } from '../node/block-payload-codec.ts';
import type { StateMachine } from '../node/ports.ts';
import {
  ASYNC_APPLY,
  checkBytes,
  checkResults,
  checkSnapshot,
  checkStateMachine,
  isPromise,
} from '../node/argument-checks.ts';
import { BlockMaker, sampleMemberList } from './log-samples.ts';

/** The state machine that `stateMachineSuite` tests, and the writes to test it with. */
export interface StateMachineSubject<M> {
  /** Returns a new state machine in its initial state. */
  readonly create: () => M;
  /**
   * At least two writes, as they are passed to `propose`. Include every kind of write, an invalid
   * one, and text that is not ASCII.
   */
  readonly operations: readonly Uint8Array[];
  /** Returns the whole state as a value that `toEqual` can compare, without using `snapshot`. */
  readonly read: (machine: M) => unknown;
}

type Machine = StateMachine<unknown>;
type Check = <M extends Machine>(subject: StateMachineSubject<M>) => void | Promise<void>;

/** These limits keep the suite fast for many writes and for a large state. */
const CUTS_MAX = 8;
const CHUNKS_MAX = 20_000;
/** More than a year, and no multiple of any unit, so that each part of a date differs. */
const CLOCK_SKEW_MS = 34_567_891_234;

/** The tests of `stateMachineSuite`, by title. Each throws an error that names the mistake. */
export const STATE_MACHINE_CHECKS: Readonly<Record<string, Check>> = {
  'gives equal results and state on two replicas': (subject) => {
    const blocks = blocksOf(subject);
    const [first, second] = [replicaAfter(subject, []), withSkewedClock(() => replicaAfter(subject, []))];
    const mistake = 'apply() must depend only on the state and the block: use block.timeMs as the time';
    for (const block of blocks) {
      const results = withSkewedClock(() => apply(second, block));
      expect(results, mistake).toEqual(apply(first, block));
      expect(subject.read(second), mistake).toEqual(subject.read(first));
    }
    const initial = subject.read(subject.create());
    expect(subject.read(first), 'the operations must change what read() returns').not.toEqual(initial);
  },

  'reaches the same state when no results are wanted': (subject) => {
    const [leader, follower] = [replicaAfter(subject, []), replicaAfter(subject, [])];
    for (const block of blocksOf(subject)) {
      apply(leader, block);
      follower.apply(copyBlock(block), false);
      expect(subject.read(follower), 'the state must not depend on resultsWanted').toEqual(subject.read(leader));
    }
  },

  'restores a snapshot from differently split chunks': async (subject) => {
    const source = replicaAfter(subject, blocksOf(subject));
    const bytes = snapshotOf(source);
    const smallest = Math.ceil(bytes.byteLength / CHUNKS_MAX);
    for (const chunkBytes of [bytes.byteLength, 4_096, smallest + 6, smallest]) {
      const mistake = `restore() must rebuild the state from chunks of ${chunkBytes} bytes`;
      const restored = await restore(subject.create(), split(bytes, chunkBytes), mistake);
      expect(subject.read(restored), mistake).toEqual(subject.read(source));
    }
  },

  'replaces an older state with a snapshot, and continues from it': async (subject) => {
    const blocks = blocksOf(subject);
    const mistake = 'restore() must replace the whole state, and snapshot() must include all of it';
    for (const cut of cutsOf(blocks)) {
      const source = replicaAfter(subject, blocks.slice(0, cut));
      const behind = replicaAfter(subject, blocks.slice(0, cut >> 1));
      await restore(behind, split(snapshotOf(source)), mistake);
      expect(subject.read(behind), mistake).toEqual(subject.read(source));
      for (const block of blocks.slice(cut)) expect(apply(behind, block), mistake).toEqual(apply(source, block));
    }
  },

  'keeps further writes out of a snapshot': async (subject) => {
    const blocks = blocksOf(subject);
    const mistake = 'snapshot() reads the state too late: copy the state before it returns, outside any generator';
    for (const cut of cutsOf(blocks)) {
      const expected = subject.read(replicaAfter(subject, blocks.slice(0, cut)));
      for (const blocksPerStep of [1, blocks.length]) {
        const source = replicaAfter(subject, blocks.slice(0, cut));
        const later = blocks.slice(cut);
        const bytes = snapshotOf(source, () => later.splice(0, blocksPerStep).forEach((block) => apply(source, block)));
        expect(subject.read(await restore(subject.create(), split(bytes), mistake)), mistake).toEqual(expected);
      }
    }
  },
};

/** Batches the writes in ones and twos, with a members block, which has no writes, among them. */
function blocksOf({ operations }: { readonly operations: readonly Uint8Array[] }): Block[] {
  expect(operations.length, 'the suite needs at least two operations').toBeGreaterThanOrEqual(2);
  for (const operation of operations) checkBytes(operation, 'Each of the operations');
  const maker = new BlockMaker();
  const blocks: Block[] = [];
  for (let at = 0; at < operations.length;) {
    const batch = operations.slice(at, at + 1 + (at % 3));
    const bytes = batch.reduce((sum, { byteLength }) => sum + byteLength, 0);
    blocks.push({ ...maker.next({ count: batch.length }), payload: joinOperations(batch, bytes) });
    if (at === 0) blocks.push(maker.nextMembers(sampleMemberList(3)));
    at += batch.length;
  }
  return blocks;
}

/** The numbers of blocks after which a snapshot is taken, from one to all. */
function cutsOf({ length }: readonly Block[]): Set<number> {
  return new Set(Array.from({ length: CUTS_MAX }, (_, at) => 1 + Math.round((at * (length - 1)) / (CUTS_MAX - 1))));
}

function replicaAfter<M extends Machine>(subject: StateMachineSubject<M>, blocks: readonly Block[]): M {
  const machine = subject.create();
  checkStateMachine(machine);
  for (const block of blocks) apply(machine, block);
  return machine;
}

function apply(machine: Machine, block: Block): readonly unknown[] {
  const isWanted = block.members === undefined;
  const results = machine.apply(copyBlock(block), isWanted);
  if (isPromise(results)) throw new TypeError(ASYNC_APPLY);
  checkResults(results, isWanted);
  if (!isWanted) return [];
  expect(results.length, 'apply() must return one result for each write of the block').toBe(block.count);
  return results;
}

function withSkewedClock<T>(work: () => T): T {
  const mocked = vi.getMockedSystemTime();
  vi.setSystemTime(Date.now() + CLOCK_SKEW_MS);
  try {
    return work();
  } finally {
    if (mocked === null) vi.useRealTimers();
    else vi.setSystemTime(mocked);
  }
}

function snapshotOf(machine: Machine, beforeStep?: () => void): Uint8Array {
  const iterator = machine.snapshot();
  checkSnapshot(iterator);
  const chunks: Uint8Array[] = [];
  for (;;) {
    beforeStep?.();
    const next = iterator.next();
    if (next.done === true) break;
    checkBytes(next.value, 'Each chunk of stateMachine.snapshot()');
    chunks.push(new Uint8Array(next.value));
  }
  iterator.return?.();
  return Buffer.concat(chunks);
}

async function* split(bytes: Uint8Array, chunkBytes: number = bytes.byteLength): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.byteLength; at += chunkBytes) yield new Uint8Array(bytes.subarray(at, at + chunkBytes));
}

async function restore<M extends Machine>(machine: M, chunks: AsyncIterable<Uint8Array>, mistake: string): Promise<M> {
  try {
    await machine.restore(chunks);
  } catch (cause) {
    throw new Error(`${mistake} (restore() threw ${String(cause)})`, { cause });
  }
  return machine;
}
