import { MAY_USE_RESERVE } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { statOf, codeOf, digestAfter, create, set, remove, removeAll, NOBODY } from '../testing/shorthands.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';

describe('Sessions', () => {
  it('expiring or closing a session deletes all its ephemeral znodes in one zxid', () => {
    for (const close of [true, false]) {
      const feeder = new Feeder();
      const [mine, other] = [feeder.open(), feeder.open()];
      feeder.create('/g');
      for (let i = 0; i < 20; i++) feeder.make('/g/m-', 'ephemeralSequential', i % 4 === 0 ? other : mine);
      const result = close
        ? feeder.send({ kind: 'sessionClose' }, { session: mine })
        : feeder.send({ kind: 'sessionsExpire', sessions: [mine, NOBODY] });
      expect(result).toMatchObject(
        close ? { kind: 'sessionClosed', deleted: 15 } : { kind: 'sessionsExpired', count: 1 },
      );
      expect(statOf(feeder, '/g')).toMatchObject({ numChildren: 5, cversion: 35, pzxid: result.zxid });
      expect(feeder.machine.session(mine)).toBeUndefined();
      expect(feeder.machine.session(other)).toMatchObject({ ephemerals: 5, timeoutMs: 1000 });
    }
  });

  it('a write in an expired session fails before any other check, and changes nothing', async () => {
    const feeder = new Feeder();
    const session = feeder.open();
    feeder.send({ kind: 'sessionsExpire', sessions: [session] });
    const digest = await digestAfter(feeder, 5);
    for (const command of [create('/a'), set('bad'), removeAll('/'), { kind: 'sessionClose' } as const]) {
      expect(codeOf(feeder.send(command, { session }))).toBe('SESSION_EXPIRED');
    }
    expect(codeOf(feeder.transact({ then: [create('/a')] }, session))).toBe('SESSION_EXPIRED');
    expect(feeder.machine.digest).toBe(digest);
  });

  it('a checkpoint is part of the digest and of snapshots from feature level 5 on', async () => {
    const feeder = new Feeder();
    const session = feeder.open();
    const checkpoint = (idleMs: number) =>
      feeder.send({
        kind: 'sessionsCheckpoint',
        checkpoints: [NOBODY, session].map((one) => ({ session: one, idleMs })),
      });
    feeder.raiseLevel(4);
    expect(codeOf(checkpoint(300))).toBe('MARSHALLING_ERROR');
    feeder.raiseLevel(5);
    const [unchanged, cleared] = [await digestAfter(feeder, 1), await digestAfter(feeder, 3)];
    checkpoint(300);
    expect(feeder.machine.digest).not.toBe(unchanged);
    const restored = new ZnodeStateMachine();
    await restored.restore(stream(Array.from(feeder.machine.snapshot(), (chunk) => chunk.slice())));
    expect([restored.sessionIdleMs(session), restored.sessionIdleMs(NOBODY)]).toEqual([300, undefined]);
    checkpoint(2 ** 32 - 1);
    expect(feeder.machine.sessionIdleMs(session)).toBe(1_000);
    checkpoint(0);
    expect(feeder.machine.digest).toBe(cleared);
  });

  it('a retried close returns its original result, not SESSION_EXPIRED', () => {
    const feeder = new Feeder();
    const session = feeder.open();
    feeder.make('/e', 'ephemeral', session);
    const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
    const first = feeder.send({ kind: 'sessionClose' }, { session, writeId });
    expect(first).toMatchObject({ deleted: 1 });
    expect(feeder.send({ kind: 'sessionClose' }, { session, writeId })).toEqual(first);
  });

  it('sessions are limited in number, and their timeout must be in range', () => {
    const feeder = new Feeder({ limits: { sessionsMax: 2 } });
    const secretHash = new Uint8Array(32);
    for (const timeoutMs of [0, 86_400_001]) {
      expect(feeder.send({ kind: 'sessionOpen', timeoutMs, secretHash })).toMatchObject({ code: 'BAD_ARGUMENTS' });
    }
    const first = feeder.open();
    feeder.open();
    expect(feeder.send({ kind: 'sessionOpen', timeoutMs: 5, secretHash })).toMatchObject({ code: 'TOO_MANY_SESSIONS' });
    feeder.send({ kind: 'sessionClose' }, { session: first });
    expect(feeder.send({ kind: 'sessionOpen', timeoutMs: 5, secretHash }).kind).toBe('sessionOpened');
  });

  it.each([
    [4, ['BAD_ARGUMENTS', 'BAD_ARGUMENTS']],
    [5, [4_321, 'TOO_MANY_SESSIONS']],
  ])('a flagged open at the limit and feature level %i gives %j', (level, expected) => {
    const feeder = new Feeder();
    const limits = { valueBytesMax: 100, sessionsMax: 1 };
    feeder.apply({ kind: 'raiseLevel', level, limits, history: { id: new Uint8Array(16).fill(1) } });
    feeder.open();
    const open = { kind: 'sessionOpen', timeoutMs: 4_321 + MAY_USE_RESERVE, secretHash: new Uint8Array(32) } as const;
    const results = [feeder.send(open), feeder.send(open)];
    expect(results.map((result) => (result.kind === 'sessionOpened' ? result.timeoutMs : codeOf(result)))).toEqual(
      expected,
    );
  });

  it('sessions keep the hash of their secret across a snapshot', async () => {
    const feeder = new Feeder();
    const secretHash = new Uint8Array(32).map((_, i) => 7 * i + 200);
    const opened = feeder.send({ kind: 'sessionOpen', timeoutMs: 4321, secretHash });
    const copy = new ZnodeStateMachine();
    await copy.restore(stream(feeder.machine.snapshot()));
    for (const machine of [feeder.machine, copy]) {
      expect(machine.session(opened.zxid)).toEqual({
        id: opened.zxid,
        attachment: 0,
        timeoutMs: 4321,
        secretHash,
        ephemerals: 0,
      });
    }
  });
});

describe("the order of a client's pipelined writes", () => {
  const ordered = (requestId: number, answeredThrough = 0) => ({
    writeId: { clientId: 'c', requestId, answeredThrough },
    ordered: true,
  });

  it('a write that arrives before its predecessor fails with OUT_OF_ORDER, and succeeds on a retry', () => {
    const feeder = new Feeder();
    expect(feeder.send(create('/2'), ordered(2))).toMatchObject({ code: 'OUT_OF_ORDER', path: '/2' });
    expect(feeder.send(create('/1'), ordered(1)).kind).toBe('created');
    expect(feeder.send(create('/3'), ordered(3))).toMatchObject({ code: 'OUT_OF_ORDER' });
    expect(feeder.send(create('/2'), ordered(2)).kind).toBe('created');
    expect(feeder.send(create('/3'), ordered(3)).kind).toBe('created');
  });

  it('a retried write gets its original result, even after later writes were applied', () => {
    const feeder = new Feeder();
    const first = feeder.send({ ...create('/n-'), mode: 'persistentSequential' }, ordered(1));
    feeder.send({ ...create('/n-'), mode: 'persistentSequential' }, ordered(2));
    expect(feeder.send({ ...create('/n-'), mode: 'persistentSequential' }, ordered(1))).toEqual(first);
  });

  it("the order of a client's writes is still enforced after the client has acknowledged all earlier replies", () => {
    const feeder = new Feeder();
    feeder.send(create('/1'), ordered(1));
    feeder.send(create('/2'), ordered(2));
    expect(feeder.send(create('/3'), ordered(3, 2)).kind).toBe('created');
    expect(feeder.send(create('/5'), ordered(5, 3))).toMatchObject({ code: 'OUT_OF_ORDER' });
    expect(feeder.send(create('/4'), ordered(4, 3)).kind).toBe('created');
  });

  it('a failed write does not block the writes after it', () => {
    const feeder = new Feeder();
    expect(feeder.send(remove('/none'), ordered(1))).toMatchObject({ code: 'NO_NODE' });
    expect(feeder.send(create('/a'), ordered(2)).kind).toBe('created');
  });
});

describe('Quotas', () => {
  it('a hard limit rejects writes that exceed it anywhere in the subtree, and a soft limit does not', () => {
    const feeder = new Feeder();
    feeder.create('/q', '12');
    feeder.create('/q/a', '3');
    feeder.send({ kind: 'setQuota', path: '/q', quota: { countSoft: 1, countHard: 3, bytesSoft: 1, bytesHard: 6 } });
    expect(feeder.machine.quota('/q')).toMatchObject({ count: 2, bytes: 3 });
    expect(feeder.create('/q/a/b', '456').kind).toBe('created');
    expect(feeder.create('/q/c', '')).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(feeder.set('/q/a', '33')).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(feeder.set('/q/a/b', '45').kind).toBe('set');
    expect(feeder.set('/q/a', '33').kind).toBe('set');
    expect(feeder.machine.quota('/q')).toMatchObject({ count: 3, bytes: 6 });
    feeder.delete('/q/a/b');
    expect(feeder.machine.quota('/q')).toMatchObject({ count: 2, bytes: 4 });
    feeder.send({ kind: 'setQuota', path: '/q', quota: null });
    expect(feeder.machine.quota('/q')).toEqual({ kind: 'quota', quota: undefined, count: 0, bytes: 0 });
    expect(feeder.create('/q/c', 'x'.repeat(100)).kind).toBe('created');
  });

  it('quotas are listed while their usage is above a soft limit', () => {
    const feeder = new Feeder();
    const quotas = { '/': { countHard: 9 }, '/q': { countSoft: 2 }, '/q/a': { bytesSoft: 0 } };
    feeder.create('/q', '');
    feeder.create('/q/a', '');
    for (const [path, quota] of Object.entries(quotas)) feeder.send({ kind: 'setQuota', path, quota });
    expect(feeder.machine.softQuotasExceeded()).toEqual([]);
    feeder.create('/q/a/b', 'x');
    expect(feeder.machine.softQuotasExceeded()).toEqual([
      { path: '/q', quota: quotas['/q'], count: 3, bytes: 1 },
      { path: '/q/a', quota: quotas['/q/a'], count: 2, bytes: 1 },
    ]);
    feeder.delete('/q/a/b');
    expect(feeder.machine.softQuotasExceeded()).toEqual([]);
  });

  it('quotas also apply to writes of the register', () => {
    const feeder = new Feeder();
    feeder.send({ kind: 'setQuota', path: '/', quota: { countHard: 2 } });
    expect(feeder.writeRegister('x')).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(feeder.machine.znodeCount).toBe(1);
    feeder.send({ kind: 'setQuota', path: '/', quota: { countHard: 3, bytesHard: 1 } });
    expect(feeder.writeRegister('x').kind).toBe('registerWritten');
    expect(feeder.writeRegister('xx')).toMatchObject({ code: 'QUOTA_EXCEEDED' });
  });

  it('quotas are removed together with their znode', () => {
    const feeder = new Feeder({ limits: { quotasMax: 1 } });
    feeder.create('/q');
    feeder.send({ kind: 'setQuota', path: '/q', quota: {} });
    expect(feeder.send({ kind: 'setQuota', path: '/', quota: {} })).toMatchObject({ code: 'TOO_MANY_NODES' });
    feeder.delete('/q');
    expect(feeder.send({ kind: 'setQuota', path: '/', quota: {} }).kind).toBe('quotaSet');
  });
});
