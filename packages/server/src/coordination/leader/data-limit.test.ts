import { asCaller, encodeCommand, OPEN_ACL, type Acl, type Command, type WriteId } from '@zkl/wire';
import { IMPLICIT_MARKER } from '@zkl/wire/internal';
import { describe, expect, it } from 'vitest';
import type { Logger } from '../../base/logging/logger.ts';
import { silentLogger } from '../../base/logging/logger.ts';
import { TestTree } from '../../testing/test-tree.ts';
import { DataLimit } from './data-limit.ts';

const MIB = 1024 * 1024;

function setUp(max = 3 * MIB) {
  const tree = new TestTree();
  const told: string[] = [];
  const tell = (fields: object): void => void told.push((fields as { event: string }).event);
  const logger = { ...silentLogger, error: tell, warn: tell, info: tell } as unknown as Logger;
  const room = { pending: 0, max };
  const removed = new Set<number>();
  const dataLimit = new DataLimit({
    state: tree.state,
    pendingBytes: () => room.pending,
    ownMax: () => room.max,
    isVoter: (id) => !removed.has(id),
    logger,
  });
  const refuses = (command: Command, writeId?: WriteId): boolean =>
    dataLimit.check(encodeCommand(command, { writeId })) !== 'fits';
  const create = (path: string, length: number): Command => ({
    kind: 'create',
    path,
    data: new Uint8Array(length),
    mode: 'persistent',
  });
  const set = (path: string, length: number): Command => ({
    kind: 'set',
    path,
    data: new Uint8Array(length),
    expectedVersion: -1,
  });
  return { tree, told, room, removed, dataLimit, refuses, create, set };
}

describe('the bound of all data', () => {
  it('drops the limit of a server that no longer votes', () => {
    const { dataLimit, removed } = setUp();
    dataLimit.onPeerLimit(2, MIB);
    dataLimit.onPeerLimit(3, 2 * MIB);
    removed.add(2);
    dataLimit.onMembersChanged();
    expect(dataLimit.max).toBe(2 * MIB);
  });

  it('refuses what would pass it, and nothing that gives room or needs none', () => {
    const { tree, refuses, create, set } = setUp();
    for (const name of ['a', 'b', 'c']) {
      const command = create(`/${name}`, MIB - 1_000);
      expect(refuses(command)).toBe(false);
      tree.apply(command);
    }
    expect(refuses(create('/d', MIB / 2))).toBe(true);
    expect(refuses(create('/small', 10))).toBe(false);
    expect(refuses(set('/a', MIB - 1_000))).toBe(false);
    expect(refuses(set('/a', 10))).toBe(false);
    expect(refuses(set('/small', MIB / 2))).toBe(false);
    expect(refuses({ kind: 'registerWrite', value: new Uint8Array(MIB / 2) })).toBe(true);
    expect(refuses({ kind: 'delete', path: '/a', expectedVersion: -1 })).toBe(false);
    expect(refuses({ kind: 'deleteRecursive', path: '/a', expectedVersion: -1 })).toBe(false);
    const remove = { kind: 'delete', path: '/a', expectedVersion: -1 } as const;
    const put = create('/d', MIB / 2) as Extract<Command, { kind: 'create' }>;
    expect(refuses({ kind: 'transaction', compares: [], then: [put], else: [] })).toBe(true);
    expect(refuses({ kind: 'transaction', compares: [], then: [remove, put], else: [] })).toBe(false);
    tree.delete('/a');
    expect(refuses(create('/d', MIB / 2))).toBe(false);
  });

  it('counts the value that a create with ifAbsent stores in an implicit container', () => {
    const { tree, room, refuses } = setUp();
    const step = { kind: 'create', path: '/a', data: null, mode: 'container', ifAbsent: true } as const;
    tree.apply({ kind: 'raiseLevel', level: 7, limits: tree.state.rules.limits, history: { id: new Uint8Array(16) } });
    tree.apply({ kind: 'transaction', compares: [], then: [step, IMPLICIT_MARKER], else: [] });
    room.max = tree.state.dataBytes;
    expect(refuses({ ...step, mode: 'persistent', data: new Uint8Array(10) })).toBe(true);
    expect(refuses({ ...step, mode: 'persistent' })).toBe(false);
  });

  it('counts the memory of ACLs, which can be many times their encoded size', { tags: 'slow' }, () => {
    const { dataLimit, room } = setUp();
    const tags = { session: { epoch: 1, counter: 1 }, guard: { attachment: 0, authIds: [] } };
    const refuses = (command: Command): boolean => dataLimit.check(encodeCommand(command, tags)) !== 'fits';
    const acl: Acl = [{ permissions: 1, scheme: 'ip', id: '::1' }];
    const creates = (own: Acl): Command => {
      const step = { kind: 'create', path: '/n', data: null, mode: 'persistentSequential', acl: own } as const;
      return { kind: 'transaction', compares: [], then: Array.from({ length: 10_000 }, () => step), else: [] };
    };
    expect([OPEN_ACL, acl].map(creates).map(refuses)).toEqual([false, true]);
    room.pending = 3 * MIB;
    const setAcl = (own: Acl): Command => ({ kind: 'setAcl', path: '/', acl: own, expectedVersion: -1 });
    expect([OPEN_ACL, acl].map(setAcl).map(refuses)).toEqual([false, true]);
  });

  it('counts what was proposed and is not applied', () => {
    const { room, refuses, create } = setUp();
    expect(refuses(create('/a', MIB))).toBe(false);
    room.pending = 2.5 * MIB;
    expect(refuses(create('/a', MIB))).toBe(true);
  });

  it('counts a pending write by its growth until it has an outcome', () => {
    const { dataLimit, refuses } = setUp(MIB);
    const put = { kind: 'put', path: '/a'.repeat(2_000), data: null } as const;
    const pending: ReturnType<typeof dataLimit.whilePending>[] = [];
    while (pending.length < 100 && !refuses(put)) pending.push(dataLimit.whilePending(() => undefined));
    expect(pending).toHaveLength(3);
    pending[0]!({ kind: 'unknown' });
    expect(refuses(put)).toBe(false);
  });

  it('keeps a tenth more for the small znodes of locks, and half of that for containers', () => {
    const { room, refuses } = setUp();
    const create = (mode: 'persistent' | 'container' | 'ephemeralSequential', length = 10) =>
      refuses({ kind: 'create', path: '/n', data: new Uint8Array(length), mode });
    const refusedAt = (fraction: number): boolean[] => {
      room.pending = fraction * room.max;
      return [create('persistent'), create('container'), create('ephemeralSequential')];
    };
    expect(refusedAt(1)).toEqual([true, false, false]);
    expect(create('ephemeralSequential', 10_000)).toBe(true);
    expect(refusedAt(1.05)).toEqual([true, true, false]);
    expect(refusedAt(1.1)).toEqual([true, true, true]);
  });

  it('lets the first member of a group use the reserve, unless its parents would be persistent', () => {
    const { room, refuses } = setUp();
    room.pending = room.max;
    const member = { kind: 'createWithParents', path: '/group/a', data: null, mode: 'ephemeral' } as const;
    expect(refuses({ ...member, containers: true })).toBe(false);
    expect(refuses({ ...member, path: '/a' })).toBe(false);
    expect(refuses(member)).toBe(true);
    expect(refuses({ ...member, containers: true, mode: 'persistentSequential' })).toBe(true);
  });

  it('gives a caller one share of the reserve, however many sessions it has', () => {
    const { tree, room, dataLimit } = setUp(100_000);
    room.pending = room.max;
    const lock = (caller: string): boolean => {
      const [opened] = tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
      const tags = { session: opened!.zxid, writeId: { clientId: caller, requestId: 1, answeredThrough: 0 } };
      const command = { kind: 'create', path: '/n', data: null, mode: 'ephemeralSequential' } as const;
      if (dataLimit.check(asCaller(Buffer.from(caller), encodeCommand(command, tags))) !== 'fits') return false;
      tree.applyBytes(1_000, encodeCommand(command, { session: tags.session }));
      return true;
    };
    expect(Array.from({ length: 100 }, () => lock('buggy')).filter(Boolean)).toHaveLength(7);
    expect(lock('other')).toBe(true);
    tree.apply({ kind: 'sessionsExpire', sessions: [...tree.state.sessions()].map(({ id }) => id) });
    expect(lock('buggy')).toBe(true);
  });

  it('lets a write pass that was applied before: it has an answer', () => {
    const { tree, room, refuses, create } = setUp();
    const command = create('/a', MIB);
    const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
    tree.applyBytes(1_000, encodeCommand(command, { writeId }));
    room.max = 0.5 * MIB;
    expect(refuses(command, writeId)).toBe(false);
    expect(refuses({ ...command, path: '/b' } as Command, { ...writeId, requestId: 2 })).toBe(true);
  });

  it('keeps to the least of what the servers have room for, also of one that is away', () => {
    const { dataLimit, refuses, create } = setUp();
    expect(refuses(create('/a', 1.5 * MIB))).toBe(false);
    dataLimit.onPeerLimit(2, MIB);
    dataLimit.onPeerLimit(3, 100 * MIB);
    expect(refuses(create('/a', 1.5 * MIB))).toBe(true);
    dataLimit.onPeerLimit(2, 2 * MIB);
    expect(refuses(create('/a', 1.5 * MIB))).toBe(false);
  });

  it('says once that it refuses, once that it takes writes again, and when the data are above its own bound', () => {
    const { tree, told, room, dataLimit, refuses, create } = setUp();
    tree.apply(create('/a', MIB), create('/b', MIB - 10));
    dataLimit.onApplied();
    for (let i = 0; i < 3; i++) expect(refuses(create('/c', 1.5 * MIB))).toBe(true);
    dataLimit.onApplied();
    expect(told).toEqual(['memory_full', 'memory_free']);
    room.max = MIB;
    for (let i = 0; i < 3; i++) dataLimit.onApplied();
    expect(told.slice(2)).toEqual(['data_above_bound']);
  });
});

describe('a limit that has fallen below the data', () => {
  const MAX = 100_000;

  function overLimit(dataBytes: number, mode: 'ephemeral' | 'container') {
    const { tree, create } = setUp();
    const [opened] = tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
    tree.apply(create('/data', dataBytes - 1_000));
    const { state } = tree;
    const start = (): DataLimit =>
      new DataLimit({ state, pendingBytes: () => 0, ownMax: () => MAX, isVoter: () => true, logger: silentLogger });
    /** Takes locks until one is refused. Without a session in the check, no share stops that. */
    const flood = (limit: DataLimit): number => {
      for (let taken = 0; taken < 5_000; taken++) {
        const lock = { kind: 'create', path: `/${10_000 + state.znodeCount}`, data: null, mode } as const;
        if (limit.check(encodeCommand(lock)) !== 'fits') return taken;
        tree.applyBytes(1_000, encodeCommand(lock, { session: opened!.zxid }));
      }
      throw new Error('the flood was not stopped');
    };
    return { tree, create, start, flood };
  }

  describe.each(['ephemeral', 'container'] as const)('with znodes of mode %s', (mode) => {
    it.each([1, 1.06, 1.1, 2.5, 9])('leaves locks one reserve at %f times the limit, and no other write', (factor) => {
      const { tree, create, start, flood } = overLimit(factor * MAX, mode);
      const [limit, before] = [start(), Math.max(MAX, tree.state.dataBytes)];
      expect(limit.check(encodeCommand(create('/other', 2_000)))).toBe('full');
      expect(flood(limit)).toBeGreaterThan(25);
      expect(tree.state.dataBytes - before).toBeLessThanOrEqual(MAX / 10);
    });

    it.each([
      [1, 0.11],
      [2, 1],
      [9, 1],
    ])('at %f times the limit, lets a flood add at most %f times it over many restarts', (factor, most) => {
      const { tree, start, flood } = overLimit(factor * MAX, mode);
      for (let restarts = 0; restarts < 20; restarts++) flood(start());
      expect(tree.state.dataBytes).toBeLessThanOrEqual((factor + most) * MAX);
    });
  });

  it('leaves locks a reserve if the limit rose and fell while another server was the leader', () => {
    const { tree, create, start, flood } = overLimit(MAX / 4, 'ephemeral');
    const limit = start();
    limit.onPeerLimit(2, MAX / 2);
    limit.check(encodeCommand(create('/other', 0)));
    limit.onPeerLimit(2, MAX);
    tree.apply(create('/more', MAX / 2));
    limit.onPeerLimit(2, MAX / 2);
    expect(flood(limit)).toBeGreaterThan(10);
  });

  it('does not give the space of deleted data to locks', () => {
    const { tree, create, start, flood } = overLimit(3 * MAX, 'ephemeral');
    const limit = start();
    limit.check(encodeCommand(create('/other', 0)));
    tree.delete('/data');
    tree.apply(create('/data', 2 * MAX));
    flood(limit);
    expect(tree.state.dataBytes).toBeLessThan(2.11 * MAX);
  });
});
