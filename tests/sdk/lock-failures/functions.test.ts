/** The sessions, records and claims of the recipes that run a function. */
import { claim, Lock, onlyOne, runOnce, withLock, ZklError } from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { internalsOf } from '../../../packages/client-sdk/src/recipes/internal/internals-of.ts';
import { sleep } from '../races/stopped-clock.ts';
import { aroundCommits } from './permits.ts';
import { BUSY, DENIED, entriesBelow, settle, stateOf, useScenes } from './scene.ts';

const test = useScenes();

describe.each(
  Object.entries({
    withLock,
    runOnce: (client: Parameters<typeof withLock>[0], path: string, fn: () => unknown, options?: object) =>
      runOnce(client, 'job', 1, fn, { keepMs: 86_400_000, path, ...options }),
  }),
)('the session of %s', (_, run) => {
  for (const event of ['confirmation', 'abort', 'close'] as const) {
    test(`is renewed before the function starts, and its ${event} ends that wait`, async ({ join, other, path }) => {
      const [own, abort] = [join(), new AbortController()];
      await withLock(own.client, `${path}-connected`, vi.fn());
      const heartbeat = Promise.withResolvers<void>();
      vi.spyOn(internalsOf(own.sessions[0]!).session!, 'refresh').mockReturnValue(heartbeat.promise);
      const fn = vi.fn(() => own.sessions.length);
      const running = run(own.client, path, fn, { signal: abort.signal }).then(() => undefined);
      expect(await stateOf(running)).toBe('blocked');
      if (event === 'abort') abort.abort('enough');
      if (event === 'close') await own.sessions[0]!.close();
      heartbeat.resolve();
      expect(await stateOf(running)).toBe(event === 'abort' ? 'enough' : 'ok');
      expect(fn.mock.results.map(({ value }) => value as number)).toEqual(
        { confirmation: [1], abort: [], close: [2] }[event],
      );
      await settle();
      expect(await entriesBelow(other, path)).toEqual([]);
    });
  }

  test('is replaced if it is about to expire, unless a function relies on it', async ({ join, path }) => {
    const { client, sessions } = join();
    await run(client, `${path}/a`, async () => {
      vi.spyOn(sessions[0]!, 'remainingMs', 'get').mockReturnValue(1_000);
      for (const name of ['b', 'c']) await run(client, `${path}/${name}`, vi.fn());
      expect(sessions).toHaveLength(1);
    });
    await Promise.all(['d', 'e'].map((name) => run(client, `${path}/${name}`, vi.fn())));
    await run(client, `${path}/f`, vi.fn());
    expect(sessions.map(({ state }) => state)).toEqual(['closed', 'connected']);
  });

  test('is not waited for again by a function that outlasts a shutdown', async ({ join, path }) => {
    const { client } = join({ drainTimeoutMs: 10 });
    const open = vi.spyOn(client, 'session');
    const states: string[] = [];
    await onlyOne(client, 'outer', { path, quietMs: 1 }, async () => {
      await client.close().then(settle);
      open.mockRejectedValueOnce(DENIED).mockRejectedValueOnce(BUSY);
      for (let count = 0; count < 3; count++) states.push(await stateOf(run(client, path, vi.fn())));
    })();
    expect(states).toEqual([DENIED.code, BUSY.code, 'CLIENT_CLOSED']);
  });
});

describe('runOnce', () => {
  test('does not wait for the lock of a slot that is done', async ({ other, otherSession, path }) => {
    await runOnce(other, 'job', 1, vi.fn(), { keepMs: 86_400_000, path });
    await new Lock(otherSession, `${path}/job/running-1`).acquire();
    expect(await runOnce(other, 'job', 1, vi.fn(), { keepMs: 86_400_000, path })).toEqual({ ran: false });
  });

  test('reports no success if its entry is deleted just before the record', async ({ join, other, path }) => {
    const session = await join().client.session();
    let deleting: Promise<unknown> | undefined;
    const job = () =>
      aroundCommits(session, (commit) => (deleting ??= other.deleteRecursive(`${path}/job/running-1`)).then(commit));
    expect(await stateOf(runOnce(session, 'job', 1, job, { keepMs: 86_400_000, path }))).toBe('LOCK_LOST');
  });

  test('rejects with the reason why its function was interrupted', async ({ other, path }) => {
    const running = runOnce(other, 'job', 1, () => other.deleteRecursive(path).then(settle), {
      keepMs: 86_400_000,
      path,
    });
    await expect(running).rejects.toThrow('deleted');
  });
});

describe('onlyOne', () => {
  test('runs again after quietMs, however late the cluster deletes the claims', async ({ other, path }) => {
    await claim(other, `${path}/job`, { keepMs: 3_600_000 });
    const job = onlyOne(other, 'job', { path, quietMs: 20 }, () => 'ran');
    const results: unknown[] = [];
    for (let count = 0; count < 6; count++) {
      results.push(await job());
      await sleep(10);
    }
    expect(results).toEqual([undefined, undefined, 'ran', undefined, 'ran', undefined]);
  });

  test("counts quietMs from another machine's later run", async ({ other, path }) => {
    await claim(other, `${path}/job`, { keepMs: 3_600_000 });
    const [first, second] = [1, 2].map(() => onlyOne(other, 'job', { path, quietMs: 20 }, () => 'ran'));
    await Promise.all([first!(), second!()]);
    await sleep(20);
    expect([await first!(), await second!()]).toEqual(['ran', undefined]);
  });
});

describe('a claim whose missing parent cannot be created at once', () => {
  const failure = (code: string): ZklError => new ZklError({ code, message: 'Failed', outcome: 'rejected' });
  for (const [codes, result] of [
    [['NO_AUTH'], 'true'],
    [['NO_AUTH', 'NODE_EXISTS'], 'true'],
    [['NO_AUTH', 'NO_AUTH'], 'true'],
    [['NO_AUTH', 'NO_AUTH', 'NO_AUTH'], 'NO_AUTH'],
    [['QUOTA_EXCEEDED'], 'QUOTA_EXCEEDED'],
  ] as const) {
    test(`ends with ${result} after ${codes.join(' and ')}`, async ({ other, path }) => {
      await other.create(path);
      const create = vi.fn(other.create.bind(other));
      for (const code of ['NO_NODE', ...codes]) create.mockRejectedValueOnce(failure(code));
      expect(await stateOf(claim({ create }, `${path}/parent/slot`, { keepMs: 3_600_000 }))).toBe(result);
    });
  }
});
