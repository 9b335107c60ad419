import { afterAll, describe, expect, it } from 'vitest';
import { createClientOver } from '../client/create-client-over.ts';
import type { Session } from '../client/api/session.ts';
import { StreamServer } from '../testing/fake-stream-server.ts';
import { Barrier } from './barrier.ts';
import { DoubleBarrier } from './double-barrier.ts';
import { fencedGet, fencedSet, TokenGuard } from './fencing.ts';
import { LeaderElection, leaderTerms } from './leader-election.ts';
import { acquireLease, releaseLease, renewLease } from './lease.ts';
import { liveValue } from './live-value.ts';
import { Lock } from './lock.ts';
import { MultiLock } from './multi-lock.ts';
import { onlyOne } from './only-one.ts';
import { withPartitions } from './partitions.ts';
import { Queue } from './queue.ts';
import { ReadWriteLock } from './read-write-lock.ts';
import { runOnce } from './run-once.ts';
import { Semaphore, withPermit } from './semaphore.ts';
import { lockHolder, withLock } from './with-lock.ts';

const client = createClientOver(new StreamServer().open, { endpoints: ['127.0.0.1:1'], discover: false });
/** Nothing here comes as far as to need more of it than its signal. */
const session = { signal: new AbortController().signal } as Session;
/** As a program in JavaScript may give it. */
const wrong = { wait: 300 } as object;
const work = (): void => undefined;

afterAll(() => client.close());

describe('a recipe refuses options that it does not have', () => {
  const both = 'signal, timeoutMs';
  it.each<[call: string, known: string, run: () => unknown]>([
    ['Lock', 'reentrant, data', () => new Lock(session, '/a', wrong)],
    ['acquire', both, () => new Lock(session, '/a').acquire(wrong)],
    ['acquire', both, () => new ReadWriteLock(session, '/a').acquireRead(wrong)],
    ['acquire', both, () => new MultiLock(session, ['/a']).acquire(wrong)],
    ['acquire', `${both}, weight`, () => new Semaphore(session, '/a', 1).acquire(wrong)],
    ['tryAcquire', 'signal\\.$', () => new Lock(session, '/a').tryAcquire(wrong)],
    ['withLock', both, () => withLock(client, '/a', work, wrong)],
    ['lockHolder', both, () => lockHolder(client, '/a', wrong)],
    ['LeaderElection', 'data', () => new LeaderElection(session, '/a', wrong)],
    ['lead', both, () => new LeaderElection(session, '/a').lead(wrong)],
    ['leaders', 'signal', () => new LeaderElection(session, '/a').leaders(wrong).next()],
    ['leaderTerms', 'data, onLeader, sessionTimeoutMs, signal', () => leaderTerms(client, '/a', wrong).next()],
    ['withPartitions', 'signal, onError, data, sessionTimeoutMs', () => withPartitions(client, '/a', 1, work, wrong)],
    ['take', both, () => new Queue(session, '/a').take(wrong)],
    ['raise', 'ephemeral', () => new Barrier(client, '/a').raise(wrong)],
    ['wait', both, () => new Barrier(client, '/a').wait(wrong)],
    ['enter', both, () => new DoubleBarrier(session, '/a', 1).enter(wrong)],
    ['leave', both, () => new DoubleBarrier(session, '/a', 1).leave(wrong)],
    ['runOnce', `${both}, path, keepMs`, () => runOnce(session, 'a', 1, work, { keepMs: 86_400_000, ...wrong })],
    ['acquireLease', both, () => acquireLease(client, '/a', { ttlMs: 1, ...wrong })],
    ['renewLease', both, () => renewLease(client, 'secret', wrong)],
    ['releaseLease', both, () => releaseLease(client, 'secret', wrong)],
  ])('%s: there are %s', async (call, known, run) => {
    const running = (async () => run())();
    await expect(running).rejects.toMatchObject({
      code: 'BAD_ARGUMENTS',
      message: expect.stringMatching(new RegExp(`${call} has no option "wait".*Valid options: ${known}`)) as string,
    });
  });
});

describe('a recipe names the argument that is wrong', () => {
  const call = (recipe: (...args: never[]) => unknown, ...args: unknown[]) =>
    (async () => recipe(...(args as never[])))();

  it.each([withLock, leaderTerms, withPartitions, runOnce, liveValue])('$name without a client', async (recipe) => {
    await expect(call(recipe, '/a', work)).rejects.toThrow(`Invalid client for ${recipe.name}: "/a"`);
  });

  it.each<[name: string, problem: string, run: () => unknown]>([
    ['ttlMs', 'missing', () => call(acquireLease, client, '/a', {})],
    ['waitMs', 'negative', () => call(acquireLease, client, '/a', { ttlMs: 1, waitMs: -1 })],
    ['data', 'a number', () => call(acquireLease, client, '/a', { ttlMs: 1, data: 7 })],
    ['path', 'relative', () => call(acquireLease, client, 'a', { ttlMs: 1 })],
    ['client', 'null', () => call(acquireLease, null, '/a', { ttlMs: 1 })],
    ['client', 'missing', () => call(renewLease, undefined, 'secret')],
    ['lease', 'an object', () => call(releaseLease, client, { lease: 'secret' })],
    ['timeoutMs', 'negative', () => call(withLock, client, '/a', work, { timeoutMs: -1 })],
    ['data', 'bytes', () => call(withLock, client, '/a', work, { data: new Uint8Array(1) })],
    ['timeoutMs', 'zero', () => lockHolder(client, '/a', { timeoutMs: 0 })],
    ['timeoutMs', 'text', () => call(withLock, client, '/a', work, { timeoutMs: '1' })],
    [
      'sessionTimeoutMs',
      'given with a session',
      () => runOnce(session, 'a', 1, work, { keepMs: 86_400_000, sessionTimeoutMs: 1 }),
    ],
    ['onLeader', 'text', () => call(leaderTerms, client, '/a', { onLeader: 'log' })],
    ['quietMs', 'missing with all options', () => call(onlyOne, client, 'a', undefined, work)],
    ['quietMs', 'in options that are null', () => call(onlyOne, client, 'a', null, work)],
    ['permits', 'zero', () => new Semaphore(session, '/a', 0)],
    ['permits', 'a fraction', () => new Semaphore(session, '/a', 1.5)],
    ['permits', 'a negative default', () => new Semaphore(session, '/a', { default: -1 })],
    ['permits', 'an object without a default', () => new Semaphore(session, '/a', { limit: 1 } as never)],
    ['weight', 'zero', () => new Semaphore(session, '/a', 2).acquire({ weight: 0 })],
    ['weight', 'above the number', () => withPermit(client, '/a', 2, work, { weight: 3 })],
    ['weight', 'above 100', () => withPermit(client, '/a', { default: 200 }, work, { weight: 101 })],
    ['weight', 'given to withLock', () => withLock(client, '/a', work, { weight: 1 } as object)],
  ])('%s is %s', async (name, _, run) => {
    await expect(call(run)).rejects.toThrow(new RegExp(`^BAD_ARGUMENTS.*${name}`));
  });

  it('a relative path of a lock or an election is quoted whole', async () => {
    await expect(withLock(client, 'locks/a', work)).rejects.toThrow('The path "locks/a"');
    await expect(call(leaderTerms, client, 'leaders/a')).rejects.toThrow('The path "leaders/a"');
  });

  it('leaderTerms refuses a callback, although nothing iterates over it', async () => {
    await expect(call(leaderTerms, client, '/a', work)).rejects.toThrow('for await');
  });

  it.for([undefined, null, { token: 1n }, [7], 'abc', '', 1.5, NaN])(
    'the fencing token %o is refused',
    async (token) => {
      const guard = new TokenGuard(5n);
      const refusal = { code: 'BAD_ARGUMENTS', outcome: 'rejected' };
      await expect(call(guard.admit.bind(guard), token)).rejects.toMatchObject(refusal);
      await expect(call(fencedGet, client, '/a', token)).rejects.toMatchObject(refusal);
      await expect(call(fencedSet, client, '/a', '', token)).rejects.toMatchObject(refusal);
      expect(guard.highest).toBe(5n);
    },
  );

  it('fencing tokens that arrive as text are compared as numbers', () => {
    const guard = new TokenGuard();
    for (const token of ['9', '10', 10]) guard.admit(token as never);
    expect(() => guard.admit('9' as never)).toThrow('out of date');
  });
});
