import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { describe, expect, it, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { expectWarning } from '../support/warnings.ts';
import { APP_GRANT, POLICY, startGuarded, tokenOf } from './support.ts';

const PATH = '/top/app/lock';

it('a lock becomes free again after its holder and its waiter briefly lost their grant', async () => {
  using _warning = expectWarning('ZKL_RECIPE_FAILED');
  await using cleanup = new Cleanup();
  const { baseUrl, setPolicy } = await startGuarded(cleanup);
  const client = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('app') } }));
  // The timeout is long, so that no heartbeat is refused meanwhile and suspends a session.
  const options = { timeoutMs: 120_000 };
  const [holder, waiter] = await Promise.all([client.session(options), client.session(options)]);
  const held = await new Lock(holder, PATH).acquire();
  const waiting = new Lock(waiter, PATH).acquire().catch((error: unknown) => error);
  await until('the waiter to queue', async () => (await client.exists(PATH))?.numChildren === 2);

  await setPolicy(POLICY.replace(APP_GRANT, ''));
  await until('the holder to hear of it', () => held.signal.aborted);
  expect(held.signal.reason).toMatchObject({ code: 'NO_AUTH' });
  expect(await waiting).toMatchObject({ code: 'NO_AUTH' });
  await expect(held.release()).rejects.toMatchObject({ code: 'NO_AUTH' });

  await setPolicy(POLICY);
  const next = await new Lock(waiter, PATH).acquire({ timeoutMs: 60_000 });
  expect(next.token).toBeGreaterThan(held.token);
  expect(holder.signal.aborted).toBe(false);
});

it('a lock waiter whose watch is refused removes its queue entry', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startGuarded(cleanup, { limits: { watchesPerStreamMax: 1 } });
  const client = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('app') } }));
  const [holder, waiter] = await Promise.all([client.session(), client.session()]);
  await new Lock(holder, PATH).acquire();
  await new Lock(waiter, PATH).tryAcquire();
  await waiter.watch('/top/app/a').ready();

  await expect(new Lock(waiter, PATH).acquire()).rejects.toMatchObject({ code: 'TOO_MANY_WATCHES' });
  await until('the holder to be alone', async () => (await client.exists(PATH))?.numChildren === 1);
});

it.each([true, false])(
  'of many locks beyond the limit on watches, only the deleted and the forbidden one are lost (stream: %s)',
  async (stream) => {
    await using cleanup = new Cleanup();
    // The caller may not watch /top, which is the common ancestor of its locks.
    const policy = POLICY + APP_GRANT.replace('/top/app', '/top/apple');
    const { baseUrl, setPolicy } = await startGuarded(cleanup, { limits: { watchesPerStreamMax: 1 } }, policy);
    const client = cleanup.use(
      createClient({
        endpoints: [baseUrl],
        credentials: { token: tokenOf('app') },
        logger: false,
        stream,
      }),
    );
    const session = await client.session({ timeoutMs: 120_000 });
    await session.watch('/top/app/a').ready();
    const reads = vi.spyOn(session, 'multiRead');
    const paths = ['/top/apple/lock', ...Array.from({ length: 140 }, (_, index) => `/top/app/${index}`)];
    const held = await Promise.all(paths.map((path) => new Lock(session, path).acquire()));
    const lost = () => paths.filter((_, index) => held[index]!.signal.aborted);
    await until('the first round', () => reads.mock.settledResults.length >= 3);

    await setPolicy(POLICY);
    await client.deleteRecursive('/top/app/70');
    await until('two losses', () => lost().length >= 2);
    await session.exists('/top/app');
    expect(lost()).toEqual(['/top/apple/lock', '/top/app/70']);
    expect(held[0]!.signal.reason).toMatchObject({ code: 'NO_AUTH' });
  },
);

describe('locks beyond the limit on watches, under two grants,', () => {
  const policy = POLICY + APP_GRANT.replace('/top/app', '/top/apple');

  /** Holds locks under both grants, and resolves once each has been read. */
  async function hold(cleanup: Cleanup, policyText: string) {
    const guarded = await startGuarded(cleanup, { limits: { watchesPerStreamMax: 1 } }, policyText);
    const credentials = { token: tokenOf('app') };
    const client = createClient({ endpoints: [guarded.baseUrl], credentials, logger: false, chroot: '/top' });
    cleanup.use(client);
    const session = await client.session({ timeoutMs: 120_000 });
    await session.watch('/app/a').ready();
    const reads = vi.spyOn(session, 'multiRead');
    const paths = Array.from({ length: 140 }, (_, index) => `/${index < 130 ? 'app' : 'apple'}/${index}`);
    const held = await Promise.all(paths.map((path) => new Lock(session, path).acquire()));
    await until('the first round', () => reads.mock.settledResults.length >= 3);
    return { ...guarded, client, paths, lost: () => paths.filter((_, index) => held[index]!.signal.aborted) };
  }

  it('are lost when their grant is withdrawn, although the cluster has no write', async () => {
    await using cleanup = new Cleanup();
    const { setPolicy, paths, lost } = await hold(cleanup, policy);
    await setPolicy(POLICY);
    await until('the losses', () => lost().length >= 10);
    expect(lost()).toEqual(paths.slice(130));
  });

  it('make no call that a policy with "enforce: false" reports', async () => {
    await using cleanup = new Cleanup();
    const { client, events, lost } = await hold(cleanup, `${policy}enforce: false\n`);
    await client.deleteRecursive('/app/70');
    await until('the loss', () => lost().length > 0);
    expect(events('would_refuse')).toEqual([]);
  });
});
