/** What programs that use redlock rely on: the same tests for the original and for this package. */
// @module-tag stepped-clock
import { createRequire } from 'node:module';
import { startTestCluster } from '@zkl/testing';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import * as ours from './index.ts';
import { isRedisInstalled, startRedis } from './testing/redis.ts';
import * as oursV4 from './v4/index.ts';

const delay = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

type V4 = typeof oursV4.Redlock;
type Settings = Partial<ours.Settings>;

/** One of the two, with what it runs on. */
interface Side extends AsyncDisposable {
  readonly make: (settings?: Settings) => ours.Redlock;
  readonly makeV4: (settings?: Settings) => oursV4.Redlock;
  /** Somebody deletes a resource by hand. */
  readonly takeAway: (resource: string) => Promise<unknown>;
  readonly names: Pick<typeof ours, 'ExecutionError' | 'Lock' | 'ResourceLockedError'>;
  readonly V4: V4;
}

async function startOriginal(): Promise<Side> {
  // Redis expires keys by the real clock, so its client must use that clock too.
  vi.useRealTimers();
  const { redis, [Symbol.asyncDispose]: stop } = await startRedis();
  // Their own types are for ioredis, and those of redlock 5 are not found by its `exports`.
  const load = createRequire(import.meta.url);
  const { default: Redlock, ...names } = load('redlock') as { default: typeof ours.Redlock } & typeof ours;
  const V4 = load('redlock-4') as V4;
  return {
    make: (settings) => new Redlock([redis] as never, settings),
    makeV4: (settings) => new V4([redis] as never, settings),
    takeAway: (resource) => redis.del(resource),
    names,
    V4,
    [Symbol.asyncDispose]: stop,
  };
}

async function startOurs(): Promise<Side> {
  const cluster = await startTestCluster({ servers: 3 });
  const client = cluster.client();
  return {
    make: (settings) => new ours.Redlock([client], settings),
    makeV4: (settings) => new oursV4.Redlock([client], settings),
    takeAway: (resource) => client.delete(`/redlock/lock-${resource}`),
    names: ours,
    V4: oursV4.Redlock,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

const once = { retryCount: 0 };

describe.each([
  ['@zkl/redlock', startOurs, true],
  [
    `redlock on Redis${isRedisInstalled ? '' : ' (skipped: there is no redis-server)'}`,
    startOriginal,
    isRedisInstalled,
  ],
] as const)('%s', (_, start, isThere) => {
  let side: Side;
  beforeAll(async () => {
    if (isThere) side = await start();
  });
  afterAll(() => side?.[Symbol.asyncDispose]());

  describe.runIf(isThere).concurrent('the interface of redlock 5', () => {
    it('gives a lock to one at a time, and says until when', async () => {
      const redlock = side.make(once);
      const before = Date.now();
      const lock = await redlock.acquire(['one'], 10_000);
      expect(lock).toBeInstanceOf(side.names.Lock);
      expect(lock.resources).toEqual(['one']);
      expect(lock.expiration).toBeGreaterThan(before + 9_000);
      expect(lock.expiration).toBeLessThan(Date.now() + 10_000);
      await expect(redlock.acquire(['one'], 10_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await lock.release();
      expect(lock.expiration).toBe(0);
      await (await redlock.acquire(['one'], 10_000)).release();
    });

    it('says why it could not be done, in the error and as an event', async () => {
      const redlock = side.make(once);
      const told: unknown[] = [];
      redlock.on('error', (error) => told.push(error));
      await redlock.acquire(['why'], 10_000);
      const error = await redlock.acquire(['why'], 10_000).catch((thrown: unknown) => thrown as ours.ExecutionError);
      expect(error).toMatchObject({
        name: 'ExecutionError',
        message: expect.stringMatching(
          /^The operation was unable to achieve a quorum during its retry window\./,
        ) as string,
      });
      const [stats] = await Promise.all((error as ours.ExecutionError).attempts);
      expect(stats).toMatchObject({ membershipSize: 1, quorumSize: 1 });
      expect([...stats!.votesAgainst.values()]).toEqual([expect.any(side.names.ResourceLockedError)]);
      expect(told).toContain([...stats!.votesAgainst.values()][0]);
    });

    it('waits for a lock until it is given back, or its time is over', async () => {
      const redlock = side.make({ retryCount: -1, retryDelay: 20, retryJitter: 5 });
      const first = await redlock.acquire(['wait'], 60_000);
      const second = redlock.acquire(['wait'], 200);
      await first.release();
      await second;
      await (await redlock.acquire(['wait'], 60_000)).release();
    });

    it('takes several resources, or none of them', async () => {
      const redlock = side.make(once);
      const b = await redlock.acquire(['b'], 10_000);
      await expect(redlock.acquire(['a', 'b'], 10_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      const a = await redlock.acquire(['a'], 10_000);
      await Promise.all([a.release(), b.release()]);
      const both = await redlock.acquire(['a', 'b'], 10_000);
      await expect(redlock.acquire(['a'], 10_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await both.release();
    });

    it('extends a lock: a new one takes the place of the old one', async () => {
      const redlock = side.make(once);
      const lock = await redlock.acquire(['longer'], 10_000);
      const same = await lock.extend(10_000);
      expect(lock.expiration).toBe(0);
      expect(same.value).toBe(lock.value);
      const longer = await redlock.extend(same, 60_000);
      expect(longer.expiration).toBeGreaterThan(Date.now() + 20_000);
      await expect(redlock.acquire(['longer'], 10_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await expect(lock.extend(1_000)).rejects.toThrow('Cannot extend an already-expired lock.');
      await longer.extend(100);
      await redlock.acquire(['longer'], 10_000, { retryCount: -1 });
    });

    it('refuses what is not held any more', async () => {
      const redlock = side.make(once);
      const lock = await redlock.acquire(['gone', 'there'], 10_000);
      await side.takeAway('gone');
      await expect(lock.extend(10_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await expect(lock.release()).rejects.toBeInstanceOf(side.names.ExecutionError);
      await (await redlock.acquire(['gone', 'there'], 10_000)).release();
    });

    it('releases a lock that another process took', async () => {
      const redlock = side.make(once);
      const { resources, value, expiration } = await redlock.acquire(['handed on'], 10_000);
      const lock = new side.names.Lock(redlock, resources, value, [], expiration);
      await (await lock.extend(20_000)).release();
      await (await redlock.acquire(['handed on'], 10_000)).release();
    });

    it('keeps the value when the holder or another process extends a lock', async () => {
      const [holder, worker] = [side.make(once), side.make(once)];
      const lock = await holder.acquire(['same value'], 60_000);
      const { resources, value, expiration } = lock;
      const copy = (): ours.Lock => new side.names.Lock(worker, resources, value, [], expiration);
      expect((await copy().extend(70_000)).value).toBe(value);
      expect((await lock.extend(80_000)).value).toBe(value);
      await copy().release();
      const next = await (await holder.acquire(resources, 60_000)).extend(70_000);
      await expect(copy().extend(70_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await expect(copy().release()).rejects.toBeInstanceOf(side.names.ExecutionError);
      await next.release();
    });

    it('takes and extends locks of any duration', async () => {
      const redlock = side.make(once);
      const month = 30 * 86_400_000;
      const lock = await redlock.acquire(['century'], 1_200 * month);
      await (await lock.extend(month)).release();
    });

    it('takes resources of any name', async () => {
      const redlock = side.make(once);
      const long = 'é'.repeat(5_000);
      const lock = await redlock.acquire([`${long}1`, 'half of a pair \ud83d'], 60_000);
      await (await redlock.acquire([`${long}2`], 60_000)).release();
      await expect(redlock.acquire([`${long}1`], 60_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await lock.release();
    });

    it.each([
      ['many', 400, 1],
      ['wide', 80, 4_000],
    ])('takes more resources than fit into a transaction, or none of them: %s', async (name, count, length) => {
      const redlock = side.make(once);
      const resources = Array.from({ length: count }, (_, index) => `${name}${1_000 + index}`.padEnd(length, '.'));
      const last = await redlock.acquire(resources.slice(-1), 60_000);
      await expect(redlock.acquire(resources, 60_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await last.release();
      const all = await (await redlock.acquire(resources, 60_000)).extend(70_000);
      await expect(redlock.acquire(resources.slice(0, 1), 60_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
      await all.release();
    });

    it('keeps a lock while a function runs, and gives back what that returns', async () => {
      const redlock = side.make({ ...once, automaticExtensionThreshold: 2_500 });
      const value = await redlock.using(['using'], 3_000, async (signal) => {
        await delay(3_100);
        expect(signal.aborted).toBe(false);
        await expect(redlock.acquire(['using'], 10_000)).rejects.toBeInstanceOf(side.names.ExecutionError);
        return 'done';
      });
      expect(value).toBe('done');
      await (await redlock.acquire(['using'], 10_000)).release();
    });

    it('tells a function that its lock is lost', async () => {
      const redlock = side.make({ ...once, automaticExtensionThreshold: 300 });
      let reason: Error | undefined;
      const using = redlock.using(['lost'], 500, {}, async (signal) => {
        await side.takeAway('lost');
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        reason = signal.error;
      });
      await expect(using).rejects.toBeInstanceOf(side.names.ExecutionError);
      expect(reason).toBeInstanceOf(side.names.ExecutionError);
    });

    it('refuses durations that make no sense', async () => {
      const redlock = side.make(once);
      await expect(redlock.acquire(['bad'], 1.5)).rejects.toThrow('Duration must be an integer value in milliseconds.');
      await expect(redlock.using(['bad'], 550, async () => undefined)).rejects.toThrow('at least 100ms greater');
    });
  });

  describe.runIf(isThere).concurrent('the interface of redlock 4', () => {
    it('gives a lock to one at a time, and extends it in place', async () => {
      const redlock = side.makeV4({ retryCount: 1, retryDelay: 10, retryJitter: 5 });
      const lock = await redlock.lock('v4', 10_000);
      expect(lock.resource).toEqual(['v4']);
      const { value } = lock;
      expect(await lock.extend(60_000)).toBe(lock);
      expect(lock.value).toBe(value);
      expect(lock.expiration).toBeGreaterThan(Date.now() + 20_000);
      await expect(redlock.acquire('v4', 1_000)).rejects.toMatchObject({
        name: 'LockError',
        message: expect.stringMatching(/^Exceeded 1 attempts to lock the resource "v4"\./) as string,
      });
      await lock.extend(60_000);
      await lock.unlock();
      await expect(lock.unlock()).rejects.toBeInstanceOf(side.V4.LockError);
      await expect(lock.extend(1_000)).rejects.toThrow('because the lock has already expired');
    });

    it('calls back', async () => {
      const redlock = side.makeV4({ retryCount: 1, retryDelay: 10, retryJitter: 5 });
      const call = <T>(
        run: (callback: oursV4.Callback<T>) => unknown,
      ): Promise<[Error | null | undefined, T | undefined]> =>
        new Promise((resolve) => run((error, value) => resolve([error, value])));
      const [, lock] = await call<oursV4.Lock>((callback) => void redlock.lock(['v4 a', 'v4 b'], 10_000, callback));
      const [refused] = await call<oursV4.Lock>(
        (callback) => void redlock.lock('v4 b', 10_000, callback).catch(() => 0),
      );
      expect(refused).toBeInstanceOf(side.V4.LockError);
      expect(await call<void>((callback) => void lock!.unlock(callback))).toEqual([
        expect.toSatisfy((e) => !e),
        undefined,
      ]);
    });
  });
});
