import { createClient, type Client } from '@zkl/client-sdk';
import { Group } from '@zkl/client-sdk/recipes/group';
import { leaderTerms } from '@zkl/client-sdk/recipes/leader-election';
import { Lock, type AcquireOptions, type Holding } from '@zkl/client-sdk/recipes/lock';
import { PersistentEphemeral } from '@zkl/client-sdk/recipes/persistent-ephemeral';
import { Queue } from '@zkl/client-sdk/recipes/queue';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { ServiceDirectory } from '@zkl/client-sdk/recipes/service-discovery';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { describe, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { freePort } from '../../support/ports.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const CALL_MS = 2_000;
const SESSION_MS = 3_000;

/** Waits for two call timeouts while the cluster is down. */
async function outlastCalls(client: Client): Promise<void> {
  for (let call = 0; call < 2; call += 1) await failure(client.exists('/'));
}

describe.concurrent('a cluster outage that is longer than every timeout', () => {
  it('recipes that outlive their sessions resume when the cluster returns from a long outage', async () => {
    // The maximum also caps the sessions that recipes open with the default timeout.
    await using cluster = await Cluster.start(3, { timing: { maxSessionTimeoutMs: SESSION_MS } });
    await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: CALL_MS });
    const stop = new AbortController();
    const tokens: bigint[] = [];
    const leading = (async () => {
      const options = { sessionTimeoutMs: SESSION_MS, signal: stop.signal };
      for await (const term of leaderTerms(client, '/leader', options)) {
        tokens.push(term.token);
        await until(() => term.signal.aborted || stop.signal.aborted);
      }
    })();
    await using there = new PersistentEphemeral(client, '/there/me', 'x', SESSION_MS);
    await using member = new Group(client, '/group').stay(client, 'me');
    const services = new ServiceDirectory<number>(client, '/services');
    await using instance = services.announce('mail', 'me', 1);
    await using view = await services.follow('mail');
    await Promise.all([there.ready, member.ready, instance.ready, until(() => tokens.length === 1)]);
    let held: AbortSignal | undefined;
    const losing = withLock(client, '/held', ({ signal }) => {
      held = signal;
      return until(() => signal.aborted);
    });
    const lost = failure(losing);
    const lock = await until(() => held);
    let ran = 0;
    const waiting = withLock(client, '/held', () => (ran += 1));
    await cluster.kill();
    await until('the session to expire', () => lock.aborted);
    await outlastCalls(client);
    expect([tokens.length, ran]).toEqual([1, 0]);
    await cluster.serve(cluster.ids);
    expect((await lost).code).toBe('LOCK_LOST');
    await waiting;
    expect(ran).toBe(1);
    await until(() => tokens.length === 2);
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
    for (const path of ['/there/me', '/group/me', '/services/mail/me'])
      await until(async () => (await client.exists(path, { timeoutMs: PATIENCE_MS })) !== undefined);
    await until(() => view.instances().length === 1);
    stop.abort();
    await leading;
  });

  it('waits in a live session survive an outage, and waits with a timeout or a signal end on time', async () => {
    await using cluster = await Cluster.start(3);
    await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: CALL_MS });
    await using session = await client.session({ timeoutMs: 60_000 });
    await using other = await client.session({ timeoutMs: 60_000 });
    const held = await new Lock(other, '/lock').acquire();
    const permit = await new Semaphore(other, '/semaphore', 1).acquire();
    const giveBack = (holding: Holding): Promise<void> => holding.release();
    const kinds: readonly ((options: AcquireOptions) => Promise<unknown>)[] = [
      (options) => new Lock(session, '/lock').acquire(options).then(giveBack),
      (options) => new Semaphore(session, '/semaphore', 1).acquire(options).then(giveBack),
      (options) => new Queue(session, '/queue').take(options).then(giveBack),
      (options) => new ReadWriteLock(session, '/lock').acquireRead(options).then(giveBack),
    ];
    const waiting = kinds.map((wait) => wait({}));
    const stop = new AbortController();
    const stopped = Promise.allSettled(kinds.map((wait) => wait({ signal: stop.signal })));
    await until(async () => (await client.exists('/lock'))!.numChildren === 5);
    await cluster.kill();
    // These waits start while no server responds.
    const late = Promise.allSettled(kinds.map((wait) => wait({ timeoutMs: 500 })));
    await outlastCalls(client);
    stop.abort(new Error('enough'));
    const reasonsOf = (all: readonly PromiseSettledResult<unknown>[]) =>
      all.map((each) => (each.status === 'rejected' ? (each.reason as Error).name : each.status));
    expect(reasonsOf(await stopped)).toEqual(kinds.map(() => 'Error'));
    expect(reasonsOf(await late)).toEqual(kinds.map(() => 'TimeoutError'));
    await cluster.serve(cluster.ids);
    await Promise.all([held.release(), permit.release(), new Queue(other, '/queue').put('x')]);
    await Promise.all(waiting);
  });

  it('leaderTerms ends without an error if it is aborted or its client is closed during an outage', async () => {
    const options = { endpoints: [`127.0.0.1:${await freePort()}`], timeoutMs: CALL_MS };
    await using client = createClient(options);
    const closed = createClient(options);
    const stop = new AbortController();
    const stand = async (terms: AsyncIterable<unknown>): Promise<string> => {
      for await (const _ of terms) return 'a term';
      return 'ended';
    };
    const standing = [
      stand(leaderTerms(client, '/leader', { signal: stop.signal })),
      stand(leaderTerms(closed, '/other-leader')),
    ];
    await outlastCalls(client);
    stop.abort();
    await closed.close();
    expect(await Promise.all(standing)).toEqual(['ended', 'ended']);
  });
});

it('a function keeps its lock when the leader is killed during the grace period', async () => {
  await using cluster = await Cluster.start(3);
  await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: PATIENCE_MS, sessionTimeoutMs: 60_000 });
  const [started, killed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = withLock(client, '/lock', async ({ signal }) => {
    started.resolve();
    await killed.promise;
    return withLock(client, '/inner', () => client.create('/result', null, { signal }));
  });
  await started.promise;
  const closed = client.close({ graceMs: 600_000 });
  await cluster.kill([cluster.leaderId]);
  killed.resolve();
  expect(await running).toMatchObject({ path: '/result' });
  await closed;
});
