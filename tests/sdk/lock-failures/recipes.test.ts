/** What every recipe with one holder does when its acquisition or its release is disturbed. */
import * as zkl from '@zkl/client-sdk';
import type { Client, Session, Watch } from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { sleep } from '../races/stopped-clock.ts';
import { BUSY, DENIED, entriesBelow, expire, failTransactions, settle, stateOf, useScenes } from './scene.ts';

type Options = { readonly signal?: AbortSignal };
/** Acquires, calls `fn`, and releases. */
type Run = (client: Client, path: string, fn: () => unknown, options?: Options) => Promise<void>;

const withHandle =
  (acquire: (session: Session, path: string, options?: Options) => Promise<AsyncDisposable | undefined>): Run =>
  async (client, path, fn, options) => {
    await using handle = await acquire(await client.session(), path, options);
    if (handle !== undefined) await fn();
  };

/** These wait in a session of the application. */
const HANDLES: Readonly<Record<string, Run>> = {
  Lock: withHandle((session, path, options) => new zkl.Lock(session, path, { reentrant: true }).acquire(options)),
  ReadWriteLock: withHandle((session, path, options) => new zkl.ReadWriteLock(session, path).acquireWrite(options)),
  Semaphore: withHandle((session, path, options) => new zkl.Semaphore(session, path, 1).acquire(options)),
};

/** These open their own sessions. */
const FUNCTIONS: Readonly<Record<string, Run>> = {
  withLock: async (client, path, fn, options) => void (await zkl.withLock(client, path, fn, options)),
  runOnce: async (client, path, fn, options) =>
    void (await zkl.runOnce(client, 'job', 1, fn, { keepMs: 86_400_000, path, ...options })),
  async leaderTerms(client, path, fn, options) {
    for await (const _ of zkl.leaderTerms(client, path, options)) return void (await fn());
    options?.signal?.throwIfAborted();
  },
};

const tryAcquire = withHandle((session, path, options) => new zkl.Lock(session, path).tryAcquire(options));

const lease: Run = async (client, path, fn, options) => {
  const held = await zkl.acquireLease(client, path, { ttlMs: 60_000, waitMs: Infinity, ...options });
  await fn();
  await zkl.releaseLease(client, (held as zkl.HeldLease).lease);
};

/** Resolves when the client is the holder. The result ends its function. */
async function hold(run: Run, client: Client, path: string): Promise<() => Promise<void>> {
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = run(client, path, () => {
    started.resolve();
    return finished.promise;
  });
  await Promise.race([started.promise, running]);
  return () => {
    finished.resolve();
    return running;
  };
}

const test = useScenes();

/** @param slow - Here these recipes only run the code of others, so the ci tier tests them. */
function describeEach(
  runs: Readonly<Record<string, Run>>,
  slow: readonly string[],
  declare: (run: Run, name: string) => void,
): void {
  for (const [name, run] of Object.entries(runs))
    describe(name, { tags: slow.includes(name) ? ['slow'] : [] }, () => declare(run, name));
}

describeEach({ ...HANDLES, ...FUNCTIONS, tryAcquire, lease }, ['ReadWriteLock', 'withLock'], (run) => {
  test('an abort during any request starts no work, and leaves no entry', async ({ join, other, path }) => {
    const own = join();
    for (let turns = 0, hasRun = false; !hasRun; turns++) {
      const [abort, fn] = [new AbortController(), vi.fn()];
      own.hold();
      const running = run(own.client, path, fn, { signal: abort.signal });
      for (let turn = 0; turn < turns; turn++) await own.takeTurn().then(() => sleep(1));
      hasRun = fn.mock.calls.length > 0;
      abort.abort('enough');
      own.release();
      expect(await stateOf(running)).toBe(hasRun ? 'ok' : 'enough');
      await sleep(1);
      expect([fn.mock.calls.length, await entriesBelow(other, path)]).toEqual([Number(hasRun), []]);
    }
  });

  test('writes nothing if its signal is already aborted', async ({ other, path }) => {
    expect(await stateOf(run(other, path, vi.fn(), { signal: AbortSignal.abort('enough') }))).toBe('enough');
    await settle();
    expect(await other.exists(path)).toBeUndefined();
  });

  test("is released only after the holder's writes", async ({ join, other, path }) => {
    const { client, sockets } = join();
    await client.create(path);
    const finish = await hold(run, client, path);
    sockets[0]!.cork();
    const [writing, releasing] = [client.set(path, 'new'), finish()];
    expect(await stateOf(releasing)).toBe('blocked');
    expect(await entriesBelow(other, path)).toHaveLength(1);
    sockets[0]!.uncork();
    await Promise.all([writing, releasing]);
    expect(await entriesBelow(other, path)).toEqual([]);
  });

  test('waits for watches that lag behind the previous holder, or for an abort', async ({ join, other, path }) => {
    const { client, sockets } = join();
    await using mirror = await client.mirror(path);
    await zkl.withLock(client, `${path}-connected`, vi.fn());
    sockets[0]!.pause();
    await run(other, path, () => other.set(path, 'new'));
    const [abort, fn] = [new AbortController(), vi.fn()];
    const aborted = run(client, path, fn, { signal: abort.signal });
    await stateOf(aborted);
    abort.abort('enough');
    expect(await stateOf(aborted)).toBe('enough');
    await settle();
    const running = run(client, path, fn);
    expect([await stateOf(running), fn.mock.calls]).toEqual(['blocked', []]);
    sockets[0]!.resume();
    await running;
    expect(mirror.get(path)?.text()).toBe('new');
  });
});

describeEach({ ...HANDLES, ...FUNCTIONS }, ['Lock', 'runOnce'], (run, name) => {
  test('waits without polling, and leaves no watch or warning', async ({ join, other, path }) => {
    const [own, finish] = [join(), await hold(run, other, path)];
    const watches: { readonly value: Watch }[][] = [];
    own.onSession((session) => watches.push(vi.spyOn(session, 'watch').mock.results as never));
    const abort = new AbortController();
    const [aborted, running] = [
      run(own.client, path, vi.fn(), { signal: abort.signal }),
      run(own.client, path, settle),
    ];
    expect(await stateOf(Promise.race([aborted, running]))).toBe('blocked');
    abort.abort('enough');
    expect(await stateOf(aborted)).toBe('enough');
    await Promise.all([finish(), running]);
    await settle();
    expect(watches.flat().filter(({ value }) => value.isCurrent)).toHaveLength(0);
    expect([await entriesBelow(other, path), own.warnings]).toEqual([[], []]);
  });

  const isHandle = name in HANDLES;
  test(`a waiter whose session expires ${isHandle ? 'fails' : 'joins again'}`, async (scene) => {
    const { cluster, join, other, path } = scene;
    const [{ client, sessions }, finish] = [join(), await hold(run, other, path)];
    const running = run(client, path, vi.fn());
    await stateOf(running);
    await expire(cluster, sessions[0]!);
    expect(await entriesBelow(other, path)).toHaveLength(isHandle ? 1 : 2);
    await finish();
    expect(await stateOf(running)).toBe(isHandle ? 'SESSION_EXPIRED' : 'ok');
  });
});

describeEach(FUNCTIONS, ['runOnce'], (run) => {
  const moved = new zkl.ZklError({ code: 'SESSION_MOVED', message: 'Moved', outcome: 'rejected' });
  const expired = new zkl.ZklError({ code: 'SESSION_EXPIRED', message: 'Expired', outcome: 'rejected' });

  for (const step of ['open its session', 'join the queue']) {
    test(`tries again to ${step} after a pause, unless the error is permanent`, async ({ join, path }) => {
      const [own, fn] = [join(), vi.fn()];
      const errors = [BUSY, moved, expired, DENIED];
      if (step === 'join the queue') own.onSession((session) => failTransactions(session, errors));
      else for (const error of errors) vi.spyOn(own.client, 'session').mockRejectedValueOnce(error);
      const running = run(own.client, path, fn);
      expect(await stateOf(running)).toBe('blocked');
      await expect(running).rejects.toBe(DENIED);
      await run(own.client, path, fn);
      expect(fn).toHaveBeenCalledOnce();
    });
  }
});
