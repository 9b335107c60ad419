import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { ChangeHistory } from './history/change-history.ts';
import { COUNT_STEP_NODES } from './reads/count-in-steps.ts';
import { finishRead } from './reads/incremental-read-changes.ts';
import { ColumnStore } from './store/column-store.ts';
import { Feeder } from './testing/block-feeder.ts';
import { create } from './testing/shorthands.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

const DISCARDED = 'the znodes were discarded';

function filled(children = 1) {
  const machine = new ZnodeStateMachine({ history: new ChangeHistory({ changesMax: 1_024, bytesMax: 1 << 20 }) });
  const feeder = new Feeder({}, machine);
  feeder.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
  feeder.apply(create('/a'));
  for (let child = 0; child < children; child++) feeder.apply(create(`/a/${child}`));
  return { machine, feeder, chunks: Array.from(machine.snapshot(), (chunk) => chunk.slice()) };
}

it('discarding the znodes keeps the zxid, rules, sessions, counts and digest', () => {
  const { machine } = filled();
  const summary = () => {
    const { appliedZxid, timeMs, rules, digest, znodeCount, dataBytes } = machine;
    return { appliedZxid, timeMs, rules, digest, znodeCount, dataBytes, sessions: [...machine.sessions()] };
  };
  const before = summary();
  machine.discardZnodes();
  expect(before.sessions).toHaveLength(1);
  expect(summary()).toEqual(before);
});

it('whatever needs a discarded znode throws, also after a failed restore', async () => {
  const { machine, feeder, chunks } = filled();
  machine.discardZnodes();
  await expect(machine.restore(Readable.from([chunks[0]!.subarray(0, 50)]))).rejects.toThrow('snapshot');
  for (const read of ['get', 'exists', 'children', 'childCount', 'expiryOf'] as const)
    for (const path of ['/', '/a', '/missing']) expect(() => machine[read](path)).toThrow(DISCARDED);
  for (const read of ['count', 'quota', 'aclOf'] as const) expect(() => machine[read]('/a')).toThrow(DISCARDED);
  expect(() => machine.register()).toThrow(DISCARDED);
  expect(() => machine.scanJobs(0, 1)).toThrow(DISCARDED);
  expect(() => machine.snapshot()).toThrow(DISCARDED);
  expect(() => feeder.apply(create('/b'))).toThrow(DISCARDED);
});

it('a read in steps that began before the discard finishes on the restored tree', async () => {
  const { machine } = filled(2 * COUNT_STEP_NODES);
  const steps = machine.countInSteps('/a');
  expect([steps.next().done, steps.next().done]).toEqual([false, false]);
  machine.discardZnodes();
  const other = filled(3);
  await machine.restore(Readable.from(other.chunks));
  expect(finishRead(steps)).toEqual({ kind: 'count', count: 3 });
  expect(machine.dataBytes).toBe(other.machine.dataBytes);
});

it('the znodes cannot be discarded under a snapshot', () => {
  const { machine } = filled();
  machine.snapshot();
  expect(() => machine.discardZnodes()).toThrow('while a snapshot is being taken');
});

it('a reference to a discarded store keeps neither its rows nor its values in memory', async () => {
  const store = ColumnStore.withRoot();
  const rows = new WeakRef(store.table.rows.chunk(store.root));
  const values = new WeakRef(store.table.recordBytes(store.root));
  store.discard();
  await nextIteration();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  expect([rows.deref(), values.deref(), store.count]).toEqual([undefined, undefined, 1]);
});
