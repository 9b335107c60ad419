import { asCaller, encodeCommand, LEVEL_OF_CALLERS } from '@zkl/wire';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { ChangeHistory } from './history/change-history.ts';
import { OrderingBarriers } from './ordering-barriers.ts';
import { blockOf, Feeder } from './testing/block-feeder.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

/** An ordered write that creates one znode. */
function write(clientId: string, requestId: number): Uint8Array {
  const writeId = { clientId, requestId, answeredThrough: 0 };
  return encodeCommand(
    { kind: 'create', path: '/n', data: null, mode: 'persistentSequential' },
    { writeId, ordered: true },
  );
}

it('an ordering barrier runs between two writes of one block, with the state and history up to date', () => {
  const history = new ChangeHistory({ changesMax: 10 });
  const machine = new ZnodeStateMachine({ history });
  const barriers = new OrderingBarriers(machine);
  const seen: number[][] = [];
  for (const requestId of [1, 2])
    barriers.add('a', requestId, () =>
      seen.push([machine.appliedZxid.counter, history.last.counter, machine.znodeCount]),
    );
  barriers.apply(blockOf([write('a', 1), write('b', 1), write('b', 2), write('a', 2), write('a', 2)]), false);
  expect(seen).toEqual([
    [0, 0, 1],
    [3, 3, 4],
  ]);
  expect(machine.appliedZxid.counter).toBe(5);
});

it('an ordering barrier waits for the retry of a write that arrived before its predecessor', () => {
  const machine = new ZnodeStateMachine();
  const barriers = new OrderingBarriers(machine);
  const seen: number[] = [];
  barriers.add('a', 2, () => seen.push(machine.appliedZxid.counter));
  const results = barriers.apply(blockOf([write('a', 2), write('a', 1), write('a', 2)]), true);
  expect(results).toMatchObject([{ code: 'OUT_OF_ORDER' }, { kind: 'created' }, { kind: 'created' }]);
  expect(seen).toEqual([2]);
});

it('an ordering barrier matches a write with a caller, and does not run once it is removed', () => {
  const feeder = new Feeder();
  feeder.raiseLevel(LEVEL_OF_CALLERS);
  const barriers = new OrderingBarriers(feeder.machine);
  const [kept, removed] = [vi.fn(), vi.fn()];
  barriers.add('a', 1, kept);
  barriers.add('a', 2, removed)();
  const writes = [1, 2].map((requestId) => asCaller(Uint8Array.of(0x61), write('a', requestId)));
  barriers.apply(blockOf(writes, { firstCounter: 2 }), false);
  expect([kept.mock.calls.length, removed.mock.calls.length]).toEqual([1, 0]);
});

it('ordering barriers change neither results nor the digest, even in a malformed block', { tags: 'slow' }, async () => {
  const id = fc.tuple(fc.constantFrom('a', 'b'), fc.integer({ min: 1, max: 3 }));
  const anyWrite = fc.oneof(
    { weight: 5, arbitrary: id.map((one) => write(...one)) },
    { weight: 1, arbitrary: fc.uint8Array({ maxLength: 3 }) },
  );
  await fc.assert(
    fc.property(
      fc.array(anyWrite, { minLength: 1, maxLength: 10 }),
      fc.array(id),
      fc.nat(40),
      (writes, ids, missingBytes) => {
        const whole = blockOf(writes);
        const block = {
          ...whole,
          payload: whole.payload.subarray(0, Math.max(0, whole.payload.length - missingBytes)),
        };
        const [plain, machine] = [new ZnodeStateMachine(), new ZnodeStateMachine()];
        const barriers = new OrderingBarriers(machine);
        for (const one of ids) barriers.add(...one, () => undefined);
        expect(barriers.apply(block, true)).toEqual(plain.apply(block));
        expect([machine.digest, machine.appliedZxid]).toEqual([plain.digest, plain.appliedZxid]);
      },
    ),
    { numRuns: 200 },
  );
});
