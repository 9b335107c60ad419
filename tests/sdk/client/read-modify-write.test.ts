import { AtomicValue, fencedGet, fencedSet, jsonCodec, liveValue, withLock } from '@zkl/client-sdk';
import { startTestCluster } from '@zkl/testing';
import { afterAll, describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { PATIENCE_MS } from '../../support/until.ts';
import { failure } from '../support.ts';

const cluster = await startTestCluster({ servers: 1 });
const client = cluster.client({ timeoutMs: PATIENCE_MS });
afterAll(() => cluster[Symbol.asyncDispose]());

const textOf = async (path: string): Promise<string> => (await client.get(path)).text();
const recreate = (path: string, data: string) => client.transaction().delete(path).create(path, data).commit();

it('concurrent updates of one znode by one client make one attempt each, in any recipe', { tags: 'slow' }, async () => {
  // An attempt that seems stalled on a busy machine would let others start.
  const setTimer = setTimeout;
  const timers = vi.spyOn(globalThis, 'setTimeout');
  timers.mockImplementation(((fn: () => void, ms: number) => setTimer(fn, ms === 250 ? PATIENCE_MS : ms)) as never);
  onTestFinished(() => timers.mockRestore());
  await client.create('/turns', '0');
  await using live = await liveValue(client, '/turns', { schema: z.number(), default: 0 });
  const add = vi.fn((value: number = 0) => value + 1);
  const ways = [
    () => live.update(add),
    () => client.node('/turns', z.number()).update(add),
    () => new AtomicValue(client, '/turns', z.number()).update(add),
  ];
  await Promise.all(Array.from({ length: 100 }, (_, at) => ways[at % 3]!()));
  expect([await textOf('/turns'), add.mock.calls.length]).toEqual(['100', 100]);
});

describe('a znode that was created again', () => {
  it.each(['set', 'delete', 'deleteRecursive'] as const)('fails the mzxid condition of %s', async (call) => {
    const path = `/${call}`;
    const write = (mzxid: bigint) =>
      call === 'set' ? client.set(path, 'x', { mzxid }) : client[call](path, { mzxid });
    expect(await failure(write(1n))).toMatchObject({ code: 'NO_NODE', path });
    expect(await failure(write('1' as never))).toMatchObject({ code: 'BAD_ARGUMENTS' });
    const { stat } = await client.create(path, 'old');
    const { zxid } = await recreate(path, 'new');
    expect(await failure(write(stat.mzxid))).toMatchObject({ code: 'BAD_VERSION', outcome: 'rejected', path });
    expect(await textOf(path)).toBe('new');
    const written = await write(zxid);
    expect(written.zxid).toBeGreaterThan(zxid);
    expect((await client.exists(path))?.mzxid).toBe(call === 'set' ? written.zxid : undefined);
  });

  it('is noticed by update and compareAndSet', async () => {
    await client.create('/number', '1');
    const number = new AtomicValue(client, '/number', z.number());
    const seen = await number.get();
    await recreate('/number', '10');
    expect(await number.compareAndSet(seen, 2)).toBe(false);
    expect(await number.compareAndSet({ stat: { version: 7 } } as never, 2)).toBe(false);
    await number.update(async (value = 0) => {
      if (value === 10) await recreate('/number', '100');
      return value + 1;
    });
    expect(await textOf('/number')).toBe('101');
  });
});

describe('a schema that converts one field and lacks another', () => {
  const schema = z.object({ delay: z.number().transform((seconds) => seconds * 1_000), n: z.number() });
  const options = { schema, default: { delay: 1_000, n: 0 } };

  it('leaves both as they are stored in every kind of edit', async () => {
    await client.put('/edited', '{"delay":2,"n":0,"zone":"a"}');
    const node = client.node('/edited', schema);
    await node.update((value) => ({ ...value, n: value.n + 1 }));
    const { value, stat } = await node.get();
    await node.set({ ...value, n: value.n + 1 }, { mzxid: stat.mzxid });
    await using live = await liveValue(client, '/edited', options);
    await live.update((value) => ({ ...value, n: value.n + 1 }));
    expect(await textOf('/edited')).toBe('{"delay":2,"n":3,"zone":"a"}');
  });
});

describe('a live value', () => {
  it('cannot be changed by those who read it', async () => {
    await client.put('/shared', '{"hosts":["a"],"since":5}');
    const fallback = { hosts: [], since: new Date(0) };
    const schema = z.object({ hosts: z.array(z.string()), since: z.coerce.date() });
    await using live = await liveValue(client, '/shared', { schema, default: fallback });
    live.value.hosts.pop();
    live.value.since.setTime(6);
    expect(live.value).toEqual({ hosts: ['a'], since: new Date(5) });
    expect(live.value).toBe(live.value);
  });

  it.each([
    { size: 10, withinMs: 0 },
    { size: 5_000, withinMs: 1_000 },
  ])('undoes edits, and reports only the first: %o', async ({ size, withinMs }) => {
    const logger = { info: vi.fn(), warn: vi.fn() };
    const fallback = { ids: new Set(Array(size).keys()), hosts: ['b', 'a'] };
    const live = await liveValue(cluster.client({ logger }), '/none', { schema: jsonCodec(), default: fallback });
    await live.close();
    let nowMs = Math.ceil(performance.now());
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
    onTestFinished(() => clock.mockRestore());
    for (const edit of [() => live.value.ids.clear(), () => live.value.hosts.sort(), () => fallback.ids.clear()]) {
      edit();
      nowMs += withinMs;
      expect([live.value.ids.size, live.value.hosts]).toEqual([size, ['b', 'a']]);
      expect(live.value).toBe(live.value);
    }
    clock.mockRestore();
    await expect
      .poll(() => logger.warn.mock.calls)
      .toMatchObject([[{ event: 'live_value_edited' }, expect.any(String)]]);
  });

  const counters = { schema: jsonCodec<{ a: number; b: number }>(), default: { a: 0, b: 0 } };

  it('loses no concurrent update, from the default on', async () => {
    await using one = await liveValue(client, '/new/counters', counters);
    await using two = await liveValue(client, '/new/counters', counters);
    const increment = (value: { a: number; b: number }) => Object.assign(value, { a: value.a + 1 });
    await Promise.all([one, two, one, two].map((live) => live.update(increment)));
    const { value } = await one.update((stored) => ({ ...stored, b: 1 }));
    expect(value).toEqual({ a: 4, b: 1 });
    expect(one.value).toEqual(value);
  });

  it('has the type of its default if its codec has none', async () => {
    await using flags = await liveValue(client, '/none', { schema: jsonCodec(), default: { beta: false } });
    await using open = await liveValue(client, '/none', { schema: jsonCodec(), default: null });
    await using typed = await liveValue(client, '/none', { schema: jsonCodec<{ a?: number }>(), default: {} });
    expectTypeOf(flags.value.beta).toEqualTypeOf<boolean>();
    expectTypeOf(open.value).toBeUnknown();
    expectTypeOf(typed.value.a).toEqualTypeOf<number | undefined>();
    expect(flags.value).toBe(flags.value);
  });
});

describe('a fenced znode', () => {
  const nextToken = () => withLock(client, '/lock', ({ token }) => token);
  const foreign = 900n << 32n;

  it('accepts the holders of the cluster that it has moved to, and no earlier ones', async () => {
    const early = await nextToken();
    await client.put('/moved/token', String(foreign));
    expect((await failure(fencedGet(client, '/moved', early))).message).toContain('acquire it again');
    const [first, second] = [await nextToken(), await nextToken()];
    await fencedSet(client, '/moved', 'first', first);
    await fencedSet(client, '/moved', 'second', second);
    for (const stale of [early, first, foreign])
      expect((await failure(fencedSet(client, '/moved', 'stale', stale))).code).toBe('BAD_VERSION');
    expect([await textOf('/moved'), BigInt(await textOf('/moved/token'))]).toEqual(['second', second]);
  });

  it("accepts a holder whose acquisition was the cluster's last write, after a move", async () => {
    await client.put('/latest/token', String(foreign));
    await withLock(client, '/lock', ({ token }) => fencedSet(client, '/latest', 'new', token));
    expect(await textOf('/latest')).toBe('new');
  });

  it('refuses an earlier holder of the cluster that it has moved from', async () => {
    await client.put('/copied/token', String(foreign));
    expect((await failure(fencedSet(client, '/copied', 'stale', foreign - 1n))).code).toBe('BAD_VERSION');
  });

  it('stays protected by a lock in another cluster', async () => {
    await client.create('/remote');
    await fencedSet(client, '/remote', 'a', foreign);
    for (const stale of [foreign - 1n, await nextToken()])
      expect((await failure(fencedSet(client, '/remote', 'b', stale))).code).toBe('BAD_VERSION');
    await fencedSet(client, '/remote', 'c', foreign + 1n);
    expect(BigInt(await textOf('/remote/token'))).toBe(foreign + 1n);
  });

  it("neither overwrites nor prints an application's own child named token", async () => {
    await client.put('/service/token', 'secret');
    const { code, message } = await failure(fencedSet(client, '/service', 'x', 1n));
    expect([code, message.includes('secret'), await textOf('/service/token')]).toEqual([
      'INVALID_VALUE',
      false,
      'secret',
    ]);
  });
});
