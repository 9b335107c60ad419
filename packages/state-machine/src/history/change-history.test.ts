import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareZxids, type Command, type TransactionOperation, type Zxid } from '@zkl/wire';
import { ChangeHistory } from './change-history.ts';
import { ChangeView } from './change-view.ts';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { makeRandom } from '../testing/random.ts';
import { create, get, set } from '../testing/shorthands.ts';

interface ChangeSummary {
  readonly type: string;
  readonly path: string;
  readonly zxid: Zxid;
  readonly index: number;
  readonly data: string | null;
  readonly previous: string | null;
}

function textOf(data: Uint8Array | null): string | null {
  return data === null ? null : String.fromCharCode(...data);
}

function changesFrom(history: ChangeHistory, from: number): ChangeSummary[] {
  const view = new ChangeView();
  const recorded: ChangeSummary[] = [];
  for (let position = from; history.read(position, view); position++) {
    const { type, path, zxid, index } = view;
    if (textOf(view.pathBytes) !== path) throw new Error(`the bytes of ${path} are others`);
    recorded.push({ type, path, zxid, index, data: textOf(view.data), previous: textOf(view.previousData) });
  }
  return recorded;
}

function zxid(counter: number): Zxid {
  return { epoch: 1, counter };
}

/** Converts a randomly generated step into a command on one of four znodes. */
function commandOf({
  kind,
  node,
  size,
}: {
  readonly kind: string;
  readonly node: number;
  readonly size: number;
}): Command {
  const path = `/n${node}`;
  const data = new Uint8Array(size).fill(65 + (size % 26));
  const set = { kind: 'set', path, data, expectedVersion: -1 } as const;
  if (kind === 'set') return set;
  const remake = [
    { kind: 'delete', path, expectedVersion: -1 },
    { kind: 'create', path, data, mode: 'persistent' },
  ] as const;
  const then = {
    transaction: [set, { ...set, data: null }],
    remake: [set, ...remake, set],
    rollback: [set, ...remake, set, { kind: 'get', path: '/none' }],
  }[kind]!;
  return { kind: 'transaction', compares: [], then: then as readonly TransactionOperation[], else: [] };
}

describe('the change history', () => {
  it('the change history lists changes in order, without failed writes and rolled-back transactions', () => {
    const history = new ChangeHistory();
    const feeder = new Feeder({ history });
    feeder.create('/a', 'one');
    feeder.create('/a');
    feeder.set('/a', 'two');
    feeder.createSequential('/a/s', null);
    feeder.transact({
      then: [
        { kind: 'set', path: '/a', data: bytesOf('lost'), expectedVersion: -1 },
        { kind: 'get', path: '/x' },
      ],
    });
    feeder.transact({
      then: [
        { kind: 'set', path: '/a', data: null, expectedVersion: -1 },
        { kind: 'deleteRecursive', path: '/a', expectedVersion: -1 },
      ],
    });
    feeder.writeRegister('r');
    expect(changesFrom(history, history.first)).toEqual([
      { type: 'created', path: '/a', zxid: zxid(1), index: 0, data: 'one', previous: null },
      { type: 'set', path: '/a', zxid: zxid(3), index: 0, data: 'two', previous: 'one' },
      { type: 'created', path: '/a/s0000000000', zxid: zxid(4), index: 0, data: null, previous: null },
      { type: 'set', path: '/a', zxid: zxid(6), index: 0, data: null, previous: 'two' },
      { type: 'deleted', path: '/a/s0000000000', zxid: zxid(6), index: 1, data: null, previous: null },
      { type: 'deleted', path: '/a', zxid: zxid(6), index: 2, data: null, previous: null },
      { type: 'created', path: '/zkl', zxid: zxid(7), index: 0, data: null, previous: null },
      { type: 'created', path: '/zkl/register', zxid: zxid(7), index: 1, data: 'r', previous: null },
    ]);
    expect(history.last).toEqual(zxid(7));
    expect(history.floor).toEqual({ epoch: 0, counter: 0 });
  });

  it('the change history records the stat after a change or before a deletion, including the ephemeral owner', () => {
    const history = new ChangeHistory();
    const feeder = new Feeder({ history });
    const session = feeder.open();
    const made = feeder.make('/e', 'ephemeral', session, { data: bytesOf('xyz') });
    feeder.set('/e', 'four');
    feeder.send({ kind: 'sessionsExpire', sessions: [session] });
    const view = new ChangeView();
    history.read(0, view);
    expect(made).toMatchObject({ stat: view.stat });
    history.read(1, view);
    expect(view.stat).toMatchObject({ version: 1, dataLength: 4, ephemeralOwner: session, mzxid: zxid(3) });
    history.read(2, view);
    expect([view.type, view.path, textOf(view.previousData), view.data]).toEqual(['deleted', '/e', 'four', null]);
    expect(view.stat).toMatchObject({ version: 1, ephemeralOwner: session });
    expect(view.zxid).toEqual(zxid(4));
  });

  it(
    'the change history has every change after its floor whatever is evicted, and positions only increase',
    { tags: 'slow' },
    async () => {
      const step = fc.record({
        kind: fc.constantFrom('set', 'set', 'set', 'rollback', 'transaction', 'remake'),
        node: fc.nat(3),
        size: fc.oneof({ weight: 9, arbitrary: fc.nat(60) }, { weight: 1, arbitrary: fc.constantFrom(150, 250, 900) }),
      });
      await fc.assert(
        fc.property(
          fc.array(fc.array(step, { minLength: 1, maxLength: 5 }), { maxLength: 40, size: 'max' }),
          fc.integer({ min: 1, max: 30 }),
          fc.constantFrom(256, 1_024, 4_096),
          (blocks, changesMax, bytesMax) => {
            const [all, few] = [
              new ChangeHistory({ changesMax: 2_000, bytesMax: 1 << 18 }),
              new ChangeHistory({ changesMax, bytesMax }),
            ];
            const feeders = [all, few].map((history) => new Feeder({ history }));
            for (let i = 0; i < 4; i++) for (const feeder of feeders) feeder.create(`/n${i}`, null);
            let end = 0;
            const everything: ChangeSummary[] = [];
            for (const steps of blocks) {
              for (const feeder of feeders) feeder.applyAll(steps.map((one) => ({ command: commandOf(one) })));
              expect(few.end).toBeGreaterThanOrEqual(end);
              expect(few.end - few.first).toBeLessThanOrEqual(changesMax);
              end = few.end;
              everything.push(...changesFrom(all, everything.length));
              const expected = everything.filter((one) => compareZxids(one.zxid, few.floor) > 0);
              const from = few.positionAfter(few.floor);
              expect(from).toBeDefined();
              expect(changesFrom(few, from!)).toEqual(expected);
              expect(few.last).toEqual(all.last);
            }
          },
        ),
        { numRuns: sample(300) },
      );
    },
  );

  it('the change history keeps its changes intact while its ring wraps around and grows', { tags: 'slow' }, () => {
    for (const [index, seed] of seedRange(14).entries()) {
      const random = makeRandom(seed);
      const all = new ChangeHistory({ changesMax: 2_000, bytesMax: 1 << 20 });
      const few = new ChangeHistory({ changesMax: 6 + 3 * index, bytesMax: 1 << 16 });
      const feeders = [all, few].map((history) => new Feeder({ history }));
      for (let node = 0; node < 16; node++) for (const feeder of feeders) feeder.create(`/n${node}`, null);
      for (let step = 1; step < 150; step++) {
        const kind = (seed % 2 === 0 ? ['rollback', 'remake'][random(10)] : undefined) ?? 'set';
        const command = commandOf({ kind, node: random(16), size: random(step) });
        for (const feeder of feeders) feeder.apply(command);
        expect(JSON.stringify(changesFrom(few, few.first))).toBe(JSON.stringify(changesFrom(all, few.first)));
      }
    }
  });

  it('the change history touches little more of its buffer than its changes need', () => {
    const history = new ChangeHistory({ changesMax: 100, bytesMax: 1 << 20 });
    const feeder = new Feeder({ history });
    for (let i = 0; i < 1_000; i++) feeder.create(`/n${i}`, 'x'.repeat(1_000));
    const view = new ChangeView();
    history.read(history.first, view);
    expect(new Uint8Array(view.pathBytes.buffer).findLastIndex((byte) => byte !== 0)).toBeLessThan(115_000);
  });

  it('the change history uses at least three quarters of bytesMax for changes of equal size', () => {
    const history = new ChangeHistory({ bytesMax: 1 << 16 });
    const feeder = new Feeder({ history });
    feeder.create('/a');
    const data = 'x'.repeat(100);
    for (let i = 0; i < 2_000; i++) feeder.set('/a', data);
    // Each change takes the size of its write plus a length prefix. The replaced data is not
    // copied.
    expect(history.end - history.first).toBeGreaterThanOrEqual((0.74 * (1 << 16)) / 112);
  });

  it('the change history neither drops nor repeats a change when a transaction is partly evicted', () => {
    const history = new ChangeHistory({ changesMax: 4 });
    const feeder = new Feeder({ history });
    feeder.create('/a');
    const pair = [1, 2].map(() => ({ kind: 'set', path: '/a', data: null, expectedVersion: -1 }) as const);
    feeder.transact({ then: pair });
    feeder.transact({ then: pair });
    // The history holds four changes, which are both transactions in full.
    expect(history.floor).toEqual(zxid(1));
    expect(changesFrom(history, history.positionAfter(zxid(1))!).map((one) => one.zxid.counter)).toEqual([2, 2, 3, 3]);
    feeder.set('/a', 'x');
    // Half of the first transaction is evicted. A watcher from before it learns that it is too far
    // behind, instead of receiving the other half.
    expect(history.floor).toEqual(zxid(2));
    expect(history.positionAfter(zxid(1))).toBeUndefined();
    expect(changesFrom(history, history.positionAfter(zxid(2))!).map((one) => one.zxid.counter)).toEqual([3, 3, 4]);
    const stale = history.first - 1;
    expect(history.read(stale, new ChangeView())).toBe(false);
  });

  it('the change history maps a future zxid to the position of the next change', () => {
    const history = new ChangeHistory();
    const feeder = new Feeder({ history });
    feeder.create('/a');
    expect(history.positionAfter(zxid(1))).toBe(1);
    expect(history.positionAfter({ epoch: 7, counter: 1 })).toBe(history.end);
    expect(history.positionAfter(zxid(0))).toBe(0);
  });

  it('the change history restarts at the zxid of a restored snapshot, and invalidates all earlier positions', async () => {
    const history = new ChangeHistory();
    const feeder = new Feeder({ history });
    feeder.create('/a');
    feeder.create('/b');
    const other = new Feeder();
    for (let i = 0; i < 5; i++) other.create(`/o${i}`);
    await feeder.machine.restore(stream(other.machine.snapshot()));
    expect(history.floor).toEqual(zxid(5));
    expect(history.last).toEqual(zxid(5));
    // One position is skipped, so that a reader that was at the end notices the reset.
    expect(history.first).toBeGreaterThan(2);
    expect(history.end).toBe(history.first);
    expect(history.positionAfter(zxid(4))).toBeUndefined();
    feeder.counter = 5;
    feeder.delete('/o0');
    expect(changesFrom(history, history.positionAfter(zxid(5))!)).toMatchObject([
      { type: 'deleted', path: '/o0', zxid: zxid(6) },
    ]);
  });

  it('the change history rejects invalid size limits', () => {
    expect(() => new ChangeHistory({ changesMax: 0 })).toThrow('must hold at least one change');
    expect(() => new ChangeHistory({ bytesMax: 2 ** 31 })).toThrow('must be from 1 to 2^30 bytes');
  });
});

it.each([false, true])('one block may wrap the ring several times (a transaction fails: %s)', (fails) => {
  for (const valueBytes of [300, 650, 1_000]) {
    const [all, few] = [1 << 16, 4_096].map((bytesMax) => new ChangeHistory({ changesMax: 100, bytesMax }));
    const paths = Array.from({ length: 12 }, (_, n) => `/${n}`);
    // The replaced values are too old to refer to, so each of these small writes copies one.
    const then = [...paths.map((path) => set(path)), ...(fails ? [get('/none')] : [])];
    const commands: Command[] = [create('/first'), { kind: 'transaction', compares: [], then, else: [] }, set('/0')];
    for (const history of [all, few]) {
      const feeder = new Feeder({ history });
      for (const path of paths) feeder.create(path, path.padEnd(valueBytes, path));
      feeder.applyAll(commands.map((command) => ({ command })));
    }
    const kept = changesFrom(few!, few!.first);
    expect(kept).toEqual(changesFrom(all!, all!.end - Math.max(1, kept.length)));
  }
});
