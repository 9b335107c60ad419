import { createClient, fencedGet, fencedSet, liveValue, onlyOne, runOnce, withLock } from '@zkl/client-sdk';
import type { StandardSchema, ZklError } from '@zkl/client-sdk';
import { afterAll, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { Cluster, startServer } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const cluster = await Cluster.start(1);
const client = createClient({ endpoints: cluster.endpoints, timeoutMs: PATIENCE_MS });
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a read-modify-write by a stale holder (token 1) and its successor (token 2)', () => {
  it('a stale lock holder causes a lost update if the holders read with get', async () => {
    await client.put('/plain', '100');
    const [stale, next] = [await client.get('/plain'), await client.get('/plain')];
    await fencedSet(client, '/plain', String(Number(stale.text()) + 10), 1n);
    await fencedSet(client, '/plain', String(Number(next.text()) + 10), 2n);
    expect((await client.get('/plain')).text()).toBe('110');
  });

  it("a stale lock holder's write is refused if the holders read with fencedGet", async () => {
    await client.put('/fenced', '100');
    const [stale, next] = [await fencedGet(client, '/fenced', 1n), await fencedGet(client, '/fenced', 2n)];
    expect([stale.text(), next.text(), next.stat.version]).toEqual(['100', '100', 0]);
    expect((await failure(fencedSet(client, '/fenced', 'stale', 1n))).code).toBe('BAD_VERSION');
    expect((await failure(fencedGet(client, '/fenced', 1n))).code).toBe('BAD_VERSION');
    await fencedSet(client, '/fenced', '110', 2n);
    expect((await client.get('/fenced')).text()).toBe('110');
    expect((await failure(fencedGet(client, '/absent', 1n))).code).toBe('NO_NODE');
  });
});

it('withLock with ifAvailable runs the function only if the lock is free, and leaves no entry', async () => {
  const attempt = () => withLock(client, '/try/lock', () => 'ran', { ifAvailable: true });
  expectTypeOf(attempt).returns.resolves.toEqualTypeOf<string | undefined>();
  const whileHeld = await withLock(client, '/try/lock', async () => {
    return [await attempt(), (await client.exists('/try/lock'))?.numChildren];
  });
  expect(whileHeld).toEqual([undefined, 1]);
  expect(await attempt()).toBe('ran');
});

it('runOnce with a client runs a job once, and again only after it has failed', async () => {
  const job = vi
    .fn<() => string>(() => 'done')
    .mockImplementationOnce(() => {
      throw new Error('the first run fails');
    });
  const runs = await Promise.allSettled(
    [1, 2, 3].map(() => runOnce(client, 'report', 1, job, { keepMs: 86_400_000, path: '/deep/jobs' })),
  );
  const outcomes = runs.map((run) => (run.status === 'rejected' ? 'failed' : run.value.ran ? 'ran' : 'skipped'));
  expect(outcomes.sort()).toEqual(['failed', 'ran', 'skipped']);
  expect(job).toHaveBeenCalledTimes(2);
});

it('onlyOne starts no run after its signal was aborted', async () => {
  const [job, reason] = [vi.fn(), new Error('stopping')];
  const run = onlyOne(client, 'stopped', { quietMs: 1, signal: AbortSignal.abort(reason) }, job);
  await expect(run()).rejects.toBe(reason);
  expect(job).not.toHaveBeenCalled();
});

describe('a live value', () => {
  const schema: StandardSchema<number> = {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: async (value) => (typeof value === 'number' ? { value } : { issues: [{ message: 'not a number' }] }),
    },
  };

  it('a live value has the last valid value, and the default while its znode is missing', async () => {
    const [errors, changes]: [ZklError[], number[][]] = [[], []];
    await using live = await liveValue(client, '/live/a/b', {
      schema,
      default: 1,
      onError: (error) => errors.push(error),
    });
    live.onChange((value, previous) => changes.push([previous, value]));
    expect([live.value, live.isCurrent]).toEqual([1, true]);
    await live.update(() => 2);
    expect(live.value).toBe(2);
    expect((await failure(live.update(() => 'x' as never))).code).toBe('INVALID_VALUE');
    for (const data of ['"text"', '{']) await client.set('/live/a/b', data);
    await until(() => errors.length === 2);
    expect([live.value, live.error]).toEqual([2, errors[1]]);
    expect(errors[0]).toMatchObject({ code: 'INVALID_VALUE', path: '/live/a/b' });
    await client.transaction().set('/live/a/b', '3').set('/live/a/b', '4').commit();
    await client.delete('/live/a/b');
    await until(() => changes.length === 4);
    expect(changes.join(' ')).toBe('1,2 2,3 3,4 4,1');
    expect(live.error).toBeUndefined();
  });

  it('a live value has the default while the data are invalid, and warns without onError', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const stop = new AbortController();
    const live = await liveValue(client, '/live/invalid', { schema, default: 1, signal: stop.signal });
    await client.put('/live/invalid', 'true');
    await until(() => live.error !== undefined);
    expect([live.value, warn.mock.calls[0]?.[0]]).toEqual([1, expect.stringContaining('not a number')]);
    warn.mockRestore();
    stop.abort();
    expect(live.isCurrent).toBe(false);
  });

  it('a live value can start during an outage with defaultAfterMs, and then catches up', { tags: 'slow' }, async () => {
    await using own = await Cluster.start(1);
    await using other = createClient({ endpoints: own.endpoints, logger: false });
    await other.put('/limit', '5');
    await own.kill();
    const live = await liveValue(other, '/limit', { schema, default: 1, defaultAfterMs: 10 });
    expect([live.value, live.isCurrent]).toEqual([1, false]);
    await own.serve(own.ids);
    await until(() => live.value === 5 && live.isCurrent);
  });

  it('a live value rejects invalid arguments', async () => {
    for (const options of [undefined, { schema }, { default: 1 }, { schema, default: 1, timeoutMs: 1 }])
      expect((await failure(liveValue(client, '/live', options as never))).code).toBe('BAD_ARGUMENTS');
  });
});

describe('the client of an embedded server', () => {
  it(
    "an embedded server's client connects on a free port with generated certificates, and closes with the server",
    { tags: 'slow' },
    async () => {
      await using cleanup = new Cleanup();
      const { server } = await startServer(cleanup, { logger: false, tls: { mode: 'auto' } });
      const own = await server.client({ timeoutMs: PATIENCE_MS });
      expect(await withLock(own, '/lock', () => 'ran')).toBe('ran');
      await server.stop();
      expect(own.state).toBe('closed');
      await expect(server.client()).rejects.toThrow('the server was stopped');
    },
  );

  it("an embedded server's client releases its locks when the server stops", { tags: 'slow' }, async () => {
    await using three = await Cluster.start(3);
    const [first, second] = await Promise.all([1, 2].map((id) => three.server(id).client({ timeoutMs: PATIENCE_MS })));
    const session = await first!.session({ timeoutMs: PATIENCE_MS });
    await session.create('/held', null, { mode: 'ephemeral' });
    await three.server(1).stop();
    expect(await second!.exists('/held')).toBeUndefined();
  });
});
