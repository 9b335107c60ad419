import { PassThrough, Writable } from 'node:stream';
import { CommandReader, encodeCommand } from '@zkl/wire';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { clientMemory } from '../../options/memory-warnings.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { TestTree } from '../../testing/test-tree.ts';
import { ConnectionCharges } from './connection-usage.ts';
import type { Owner } from './per-owner-accounting.ts';
import { ReplicatedLimits } from './session-client-id-limits.ts';
import { testOwners } from '../../testing/test-owners.ts';

afterEach(() => void vi.useRealTimers());

function fill(owner: Owner): number {
  while (owner.fits('watches', 1)) owner.add('watches', 1);
  return owner.held.watches;
}

describe('the rule', () => {
  it('gives a lone owner the limit, and the reserve to owners that hold little', () => {
    const { ownerAt } = testOwners({ watches: 1_000 });
    const held = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].map((name) => fill(ownerAt(name)));
    expect(held).toEqual([1_000, 50, 10, 10, 10, 10, 10, 0]);
  });

  it('logs the first refusal, and names the largest owner only to a caller with observe', () => {
    const { ownerAt, warnings } = testOwners({ watches: 10 });
    fill(ownerAt('::ffff:10.0.0.1'));
    const owner = ownerAt('10.0.0.2');
    expect(owner.refuse('watches', undefined).message).toContain('watchesMax, and address 10.0.0.1 holds the most');
    expect(owner.refuse('watches', permitFor('/').permit).message).not.toContain('10.0.0.1');
    expect(warnings).toMatchObject([{ owner: 'address 10.0.0.2', largest: 'address 10.0.0.1' }]);
  });

  it('forgets addresses that hold nothing', () => {
    const { table, ownerAt } = testOwners({});
    ownerAt('kept').add('connections', 1);
    for (let at = 0; at < 5_000; at++) ownerAt(`${at}`);
    expect([...table.values()].length).toBeLessThanOrEqual(1_024);
    expect(ownerAt('kept').held.connections).toBe(1);
  });
});

describe('the memory budget', () => {
  it('is 60 % of the heap', () => {
    expect(clientMemory(1e10)).toEqual({ memoryBytes: 4e9, bufferedBytes: 6e9 });
  });

  it('closes the longest stalled buffer of the owner with the most, not the one that overflows', () => {
    const { table, ownerAt } = testOwners({ memoryBytes: 40, bufferedBytes: 100 });
    const closed: string[] = [];
    const buffer = (name: string, bytes: number): ConnectionCharges => {
      const holding = new ConnectionCharges(ownerAt(name.charAt(0)), () => void closed.push(name));
      holding.setBuffered(bytes);
      return holding;
    };
    const [, reading, stalled] = [buffer('b1', 10), buffer('a1', 30), buffer('a2', 20)];
    reading.setBuffered(25);
    expect([reading.take(40, undefined), closed]).toEqual([undefined, []]);
    buffer('b2', 10);
    stalled.setBuffered(50);
    expect([closed, table.total.bufferedBytes]).toEqual([['a2'], 45]);
    reading.end();
    expect(ownerAt('a').held).toMatchObject({ memoryBytes: 0, bufferedBytes: 0 });
  });

  it.each([
    { heapBytes: 1e9, keptMb: 200 },
    { heapBytes: 5e7, keptMb: 33 },
  ])('keeps $keptMb MB of buffers without streams, with a heap of $heapBytes bytes', ({ heapBytes, keptMb }) => {
    const { table, ownerAt } = testOwners(clientMemory(heapBytes));
    for (let count = 0; count < 1_000; count++) new ConnectionCharges(ownerAt('a'), () => undefined).setBuffered(1e6);
    expect(table.total.bufferedBytes).toBe(keptMb * 1e6);
  });

  it('charges a frame that many streams share once', () => {
    const { table, ownerAt } = testOwners({ bufferedBytes: 1e9 });
    const frame = Buffer.alloc(100_000);
    for (const output of [new PassThrough(), new PassThrough()])
      new ConnectionCharges(ownerAt('a'), () => undefined).write(output, frame);
    expect(Math.floor(table.total.bufferedBytes / 1_000)).toBe(100);
  });

  it('charges small frames with their objects until they are sent, and keeps no pool for them', async () => {
    const { table, ownerAt } = testOwners({ bufferedBytes: 1e9 });
    const charges = new ConnectionCharges(ownerAt('a'), () => undefined);
    const sent: Buffer[] = [];
    const output = new Writable({ write: (chunk: Buffer, _encoding, done) => done(void sent.push(chunk)) });
    output.cork();
    for (let count = 0; count <= 100; count++) charges.write(output, Buffer.from('event'));
    expect(table.total.bufferedBytes).toBeGreaterThan(100 * 300);
    await new Promise((resolve) => output.end(resolve));
    expect(table.total.bufferedBytes).toBe(0);
    expect(sent.join('')).toBe('event'.repeat(101));
    expect(sent.slice(1).map(({ buffer }) => buffer.byteLength)).toEqual(Array(100).fill(5));
  });
});

describe('replicated limits', () => {
  it('share the reserve of client ids among the owners, and never refuse a known id', () => {
    const tree = new TestTree();
    let limits = new ReplicatedLimits(tree.state, 200);
    let { ownerAt } = testOwners({});
    const reader = new CommandReader();
    const write = (name: string, clientId: string): string | undefined => {
      const writeId = { clientId, requestId: 1, answeredThrough: 0 };
      const bytes = encodeCommand({ kind: 'delete', path: '/none', expectedVersion: -1 }, { writeId });
      reader.read(bytes, 0, bytes.length);
      const failure = limits.clientIdFailure(reader, { owner: ownerAt(name), permit: undefined });
      if (failure === undefined) tree.applyBytes(1_000, bytes);
      return failure?.code;
    };
    const codes = Array.from({ length: 300 }, (_, at) => write('a', `id-${at}`));
    expect([codes.at(-1), tree.state.clientCount < 210]).toEqual(['TOO_MANY_CLIENTS', true]);
    expect([write('a', 'id-0'), write('b', 'new')]).toEqual([undefined, undefined]);

    const reports = [...limits.takeUnreported(100)];
    limits = new ReplicatedLimits(tree.state, 200);
    ({ ownerAt } = testOwners({}));
    for (const report of reports) limits.onReported({ ...report, owner: ownerAt(report.owner.address) });
    expect([write('a', 'elsewhere'), write('c', 'third')]).toEqual(['TOO_MANY_CLIENTS', undefined]);
  });

  it('charge a session of another server once, to its caller if one is known, and until it ends', () => {
    const tree = new TestTree();
    const limits = new ReplicatedLimits(tree.state);
    const { table, ownerAt } = testOwners({});
    const [address, caller] = [ownerAt('a'), table.named('app', '')];
    const session = tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) })[0]!.zxid;
    limits.onAttached(session, address);
    expect([address.held.sessions, limits.sessions(), [...limits.takeUnreported(1)]]).toEqual([1, [], []]);
    for (const owner of [caller, address, caller]) limits.onReported({ owner, sessions: [session], clientIds: [] });
    expect([address.held.sessions, caller.held.sessions]).toEqual([0, 1]);
    tree.apply({ kind: 'sessionsExpire', sessions: [session] });
    expect([...limits.takeUnreported(1), table.total.sessions]).toEqual([0]);
  });

  it.each([290, 300, 314])(
    'keep half of the reserve when 50 owners of %i sessions open at once',
    { tags: 'slow' },
    (count) => {
      const tree = new TestTree();
      const history = { id: new Uint8Array(16).fill(1) };
      tree.apply({ kind: 'raiseLevel', level: 5, limits: { valueBytesMax: 100, sessionsMax: 300 }, history });
      const limits = new ReplicatedLimits(tree.state);
      const { ownerAt } = testOwners({});
      const openAtOnce = (...owners: Owner[]): void => {
        const admitted = owners.map((owner) => ({ owner, timeoutMs: limits.opening(owner, 60_000) }));
        // The worst order: the opens that may use the reserve come last.
        for (const { owner, timeoutMs } of admitted.toReversed()) {
          const [result] = tree.apply({ kind: 'sessionOpen', timeoutMs, secretHash: new Uint8Array(32) });
          limits.onOpenResult({ owner, permit: undefined }, result!);
        }
      };
      for (let at = 0; at < count; at++) openAtOnce(ownerAt(`${at % 50}`));
      openAtOnce(...Array.from({ length: 50 }, (_, at) => ownerAt(`${at}`)));
      expect(tree.state.sessionCount).toBe(315);
      openAtOnce(ownerAt('new'));
      expect(tree.state.sessionCount).toBe(316);
    },
  );

  it('check a bounded number of old sessions for a burst of new ones', () => {
    vi.useFakeTimers();
    const tree = new TestTree();
    const history = { id: new Uint8Array(16).fill(1) };
    tree.apply({ kind: 'raiseLevel', level: 5, limits: { valueBytesMax: 100, sessionsMax: 600 }, history });
    const limits = new ReplicatedLimits(tree.state);
    const owner = testOwners({}).ownerAt('a');
    const open = { kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) } as const;
    for (const result of tree.apply(...Array.from({ length: 300 }, () => open)))
      limits.onOpenResult({ owner, permit: undefined }, result);
    const lookups = vi.spyOn(tree.state, 'session');
    for (let at = 0; at < 200; at++) limits.opening(owner, 1_000);
    expect(lookups.mock.calls.length).toBeLessThan(5_000);
    tree.create('/next');
    lookups.mockClear();
    limits.opening(owner, 1_000);
    expect(lookups).toHaveBeenCalledTimes(256);
  });

  it('charge a session once, and until it ends', () => {
    const tree = new TestTree();
    const limits = new ReplicatedLimits(tree.state);
    const client = { owner: testOwners({}).ownerAt('a'), permit: undefined };
    const open = { kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) } as const;
    const results = tree.apply(open, open);
    for (const result of [...results, ...results]) limits.onOpenResult(client, result);
    tree.apply({ kind: 'sessionsExpire', sessions: [results[0]!.zxid] });
    expect([limits.sessions().length, client.owner.held.sessions]).toEqual([1, 1]);
    limits.stop();
    expect(client.owner.held.sessions).toBe(0);
  });
});

describe('a client that authenticates', () => {
  it.each([
    ['below the limits', false, { connections: 9, memoryBytes: 99 }, undefined],
    ['from the reserve, as a small caller', true, { connections: 0, memoryBytes: 0 }, undefined],
    ['from the reserve, as a large caller', true, { connections: 1, memoryBytes: 0 }, 'TOO_MANY_CONNECTIONS'],
    ['beyond the memory budget', false, { connections: 0, memoryBytes: 100 }, 'THROTTLED'],
  ])('moves its connection to its caller if that fits: %s', (_, isInReserve, held, code) => {
    const { table, ownerAt } = testOwners({ connections: 100, memoryBytes: 100, bufferedBytes: 1_000 });
    const [address, caller, { permit }] = [ownerAt('a'), table.named('app', ''), permitFor('/')];
    const holding = Object.assign(new ConnectionCharges(address, vi.fn()), { isInReserve });
    const limits = ['connections', 'memoryBytes', 'bufferedBytes'] as const;
    for (const limit of limits) holding.add(limit, 1);
    caller.add('connections', held.connections);
    caller.add('memoryBytes', held.memoryBytes);
    const total = { ...table.total };
    expect([holding.identify(permit), holding.owner.name]).toEqual([undefined, 'address a']);
    vi.spyOn(table, 'of').mockReturnValue(caller);
    expect([holding.identify(permit)?.code, holding.owner.name]).toEqual([code, code ? 'address a' : 'caller app']);
    expect([table.total, holding.take(200, permit)?.code]).toEqual([total, 'THROTTLED']);
    holding.end();
    holding.add('connections', 1);
    expect([caller.held, limits.map((limit) => address.held[limit])]).toMatchObject([held, [0, 0, 0]]);
  });

  it.each([
    [false, 25, undefined],
    [true, 24, undefined],
    [true, 25, 'TOO_MANY_SESSIONS'],
  ])('with a session (in the reserve: %s), as a caller that has %i, gets %s', (isInReserve, held, code) => {
    const limits = new ReplicatedLimits(new TestTree({ changesMax: 1, bytesMax: 1 }).state);
    const { table, ownerAt } = testOwners({ sessions: 100 });
    const [session, owner] = [{ epoch: 1, counter: 1 }, table.named('app', '')];
    owner.add('sessions', held);
    limits.onAttached(session, ownerAt('a'));
    for (let n = 0; n < 2; n++)
      expect(limits.identify(session, { owner, permit: undefined }, isInReserve)?.code).toBe(code);
    expect(owner.held.sessions).toBe(code ? held : held + 1);
  });
});

it('a flood is logged once in ten minutes', () => {
  vi.useFakeTimers();
  const { ownerAt, warnings } = testOwners({});
  for (const reason of ['first', 'second', 'third']) {
    ownerAt('a').reportFlood(reason);
    vi.advanceTimersByTime(400_000);
  }
  expect(warnings).toMatchObject([{ reason: 'first' }, { reason: 'third' }]);
});

it('near the limit, a current server reports the owners of sessions once for each connection', () => {
  const server = new TestCoordination({ limits: { sessionsMax: 6 } });
  const { transport, membership } = server.replica;
  Object.defineProperty(membership, 'peers', { value: [2] });
  const reports = (): unknown[] => {
    const sent: unknown[] = [];
    transport.sendControl = (_to, { value }) => void sent.push(value);
    server.fromPeer('ping');
    return sent;
  };
  for (const [caller, address] of [
    ['app', ''],
    ['', '192.0.2.1'],
    ['', '::1'],
  ] as const)
    server.coordination.streams.replicatedLimits.onAttached(server.openSession(), server.owners.named(caller, address));
  const expected = [{ caller: 'app', sessionIds: [0x1_0000_0001n] }, { address: '192.0.2.1' }];
  expect(reports()).toEqual([]);
  server.become('following');
  server.fromPeer('ownerCharges', { caller: 'other', address: '', sessionIds: [0x1_0000_0009n], clientIds: [] });
  expect([reports(), reports()]).toMatchObject([expected, []]);
  server.fromPeer('peerUp');
  expect(reports()).toMatchObject([...expected, { caller: 'other' }]);
  server.coordination.stop();
  expect(server.charged).toEqual([]);
});

it('charges a new client id before it is applied, and for ten seconds if it never is', () => {
  vi.useFakeTimers();
  const tree = new TestTree({ changesMax: 1, bytesMax: 1 });
  const [limits, reader] = [new ReplicatedLimits(tree.state, 1), new CommandReader()];
  const client = { owner: testOwners({}).ownerAt('a'), permit: undefined };
  const writeOf = (clientId: string) =>
    encodeCommand(
      { kind: 'reap', nodes: [] },
      clientId === '' ? {} : { writeId: { clientId, requestId: 1, answeredThrough: 0 } },
    );
  const isAdmitted = (clientId: string): boolean => {
    const bytes = writeOf(clientId);
    reader.read(bytes, 0, bytes.length);
    return limits.clientIdFailure(reader, client) === undefined;
  };
  tree.applyBytes(1, writeOf('known'));
  expect(['a', 'a', 'b', '', 'known'].filter(isAdmitted)).toEqual(['a', 'a', '', 'known']);
  vi.advanceTimersByTime(10_000);
  expect(isAdmitted('b')).toBe(true);
  tree.applyBytes(1, writeOf('b'));
  vi.advanceTimersByTime(10_000);
  expect(isAdmitted('c')).toBe(false);
});
