/** A call that fails, or a recipe that ends, leaves no znode behind. */
import { DoubleBarrier, Lock, withPartitions, ZklError, type Session } from '@zkl/client-sdk';
import { expect } from 'vitest';
import { internalsOf } from '../../../packages/client-sdk/src/recipes/internal/internals-of.js';
import { refuseCommits, settle, sleep, timedTests } from './timed-test.js';

const it = timedTests();
const SOON = { timeoutMs: 100 };

for (const [name, wait] of [
  ['lock', (session: Session) => new Lock(session, '/a').acquire(SOON)],
  ['double barrier', (session: Session) => new DoubleBarrier(session, '/b', 2).enter(SOON)],
] as const)
  it(`the wait for a ${name} has sent its deletion when it times out, as its process may freeze`, async ({ admin }) => {
    await new Lock(await admin.session(), '/a').acquire();
    const session = await admin.session();
    const isSent = () => !internalsOf(session).caller!.pipeline.isAnswered();
    const waiting = wait(session).catch(isSent);
    await settle();
    expect([isSent(), await waiting]).toEqual([false, true]);
  });

for (const outcome of ['unknown', 'rejected'] as const)
  it(`a failed join closes its session only if its entry may exist (outcome: ${outcome})`, async ({ admin }) => {
    const session = await admin.session();
    refuseCommits(session, new ZklError({ code: 'TIMEOUT', message: 'No reply', outcome }));
    await expect(new Lock(session, '/a').acquire()).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect(session.signal.aborted).toBe(outcome === 'unknown');
  });

it('the assignment of partitions does not outlive their workers', async ({ admin }) => {
  const stop = new AbortController();
  await withPartitions(admin, '/group', 1, () => stop.abort(), { signal: stop.signal, rebalanceDelayMs: 10 });
  await sleep(20_000);
  expect(await admin.exists('/group/workers')).toBeUndefined();
});
