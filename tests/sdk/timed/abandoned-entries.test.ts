/** A call that fails, or a recipe that ends, leaves no znode behind. */
import { DoubleBarrier, Lock, withLock, withPartitions, ZklError, type Session } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { internalsOf } from '../../../packages/client-sdk/src/recipes/internal/internals-of.ts';
import { refuseCommits, settle, sleep, timedTests } from './timed-test.ts';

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

it('a try has sent its deletion when it is aborted after its join', async ({ admin, childrenOf }) => {
  await admin.put('/a/note', '');
  const [session, stop] = [await admin.session(), new AbortController()];
  vi.spyOn(session, 'multiRead').mockImplementation(async (reads, options) => {
    if ((await childrenOf('/a')).length > 1) stop.abort();
    return admin.multiRead(reads, options);
  });
  const isSent = () => !internalsOf(session).caller!.pipeline.isAnswered();
  expect(await new Lock(session, '/a').tryAcquire({ signal: stop.signal }).catch(isSent)).toBe(true);
  await settle();
  expect(await childrenOf('/a')).toEqual(['note']);
});

it('a try creates no entry behind a holder that comes after its read', async ({ admin }) => {
  await admin.create('/a');
  const [session, holder] = [await admin.session(), await admin.session()];
  vi.spyOn(session, 'listChildren').mockImplementationOnce((path, options) =>
    admin.listChildren(path, options).finally(() => new Lock(holder, '/a').acquire()),
  );
  expect(await new Lock(session, '/a').tryAcquire()).toBeUndefined();
  expect((await admin.exists('/a'))?.cversion).toBe(1);
});

it('a lock takes its znode with it, unless a value was written there', async ({ admin }) => {
  await withLock(admin, '/empty', () => undefined);
  await withLock(admin, '/written', () => admin.set('/written', 'value'));
  await sleep(20_000);
  expect([await admin.exists('/empty'), (await admin.get('/written')).text()]).toEqual([undefined, 'value']);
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
