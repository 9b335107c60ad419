// Calls that must not guess what a missing or misplaced value means.
import * as sdk from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { expect, vi } from 'vitest';
import { timedTests } from './timed-test.ts';

const it = timedTests();
const UNSET = undefined as never;
const refusal = (text: string) => ({ code: 'BAD_ARGUMENTS', message: expect.stringContaining(text) as unknown });

it('undefined is not data, and changes nothing', async ({ admin, childrenOf }) => {
  await admin.create('/host', 'db1');
  await admin.create('/marker');
  await admin.transaction().create('/marker/inner').commit();
  await using announced = new sdk.PersistentEphemeral(admin, '/announced', 'db1');
  await announced.ready;
  const live = await sdk.liveValue(admin, '/new', { schema: sdk.textCodec, default: '' });
  const node = admin.node('/host', sdk.textCodec);
  const writes = [
    () => admin.set('/host', UNSET),
    () => admin.put('/host', UNSET),
    () => admin.put('/new', UNSET, { ttlMs: 60_000 }),
    () => admin.transaction().set('/host', UNSET).commit(),
    () => admin.transaction().when('/marker', { value: UNSET }).delete('/host').commit(),
    () => admin.transaction().when('/marker', { exists: UNSET }).delete('/host').commit(),
    () => node.set(UNSET),
    () => node.put(UNSET),
    () => node.update(() => UNSET),
    () => live.update(() => UNSET),
    () => sdk.fencedSet(admin, '/host', UNSET, 1n),
    () => sdk.enqueue(admin, '/new', UNSET),
    () => announced.set(UNSET),
  ];
  for (const write of writes)
    await expect((async () => write())(), String(write)).rejects.toMatchObject(refusal('undefined'));
  expect([(await admin.get('/host')).text(), await childrenOf('/host')]).toEqual(['db1', []]);
  expect(await admin.exists('/new')).toBeUndefined();
  await admin.delete('/announced');
  await vi.waitFor(async () => expect((await admin.get('/announced')).text()).toBe('db1'));
});

it('a try of a lock refuses a timeout, and names the call that waits', async ({ admin }) => {
  await using session = await admin.session();
  const [lock, shared] = [new sdk.Lock(session, '/a'), new sdk.ReadWriteLock(session, '/b')];
  const options = { timeoutMs: 5_000 } as object;
  await expect(lock.tryAcquire(options)).rejects.toMatchObject(refusal('acquire({ timeoutMs })'));
  await expect(shared.tryAcquireRead(options)).rejects.toMatchObject(refusal('acquireRead({ timeoutMs })'));
  await expect(shared.tryAcquireWrite(options)).rejects.toMatchObject(refusal('acquireWrite({ timeoutMs })'));
  await expect(lock.tryAcquire({ timeout: 5_000 } as object)).rejects.toMatchObject(refusal('"timeout"'));
  expect([await admin.exists('/a'), await admin.exists('/b')]).toEqual([undefined, undefined]);
});

it('runOnce requires keepMs, and keeps its record for that long', async ({ admin }) => {
  const job = vi.fn();
  await expect(sdk.runOnce(admin, 'job', 1, job, { keepMs: 0.5 })).rejects.toMatchObject(refusal('keepMs'));
  for (const options of [UNSET, { keepMs: UNSET }])
    await expect(sdk.runOnce(admin, 'job', 1, job, options)).rejects.toMatchObject(refusal('has no keepMs'));
  expect(job).not.toHaveBeenCalled();
  await sdk.runOnce(admin, 'job', 1, job, { keepMs: 2 ** 40 - 1 });
  await sdk.runOnce(admin, 'job', 2, job, { keepMs: 60_000 });
  const ttlOf = async (slot: number) => (await new Inspector(admin).describeZnode(`/run-once/job/done/${slot}`)).ttlMs;
  expect(await ttlOf(1)).toBeGreaterThan(30 * 365 * 86_400_000);
  expect(await ttlOf(2)).toBe(60_000);
});

for (const defaultAfterMs of [undefined, 60_000]) {
  it(`a live value does not start with invalid data (defaultAfterMs: ${defaultAfterMs})`, async ({ admin, logged }) => {
    const start = () => sdk.liveValue(admin, '/payouts', { schema: sdk.jsonCodec(), default: true, defaultAfterMs });
    await admin.put('/payouts', 'false');
    const running = await start();
    await admin.put('/payouts', 'off');
    await vi.waitFor(() => expect(running.error?.code).toBe('INVALID_VALUE'));
    expect(running.value).toBe(false);
    await expect(start()).rejects.toMatchObject({ code: 'INVALID_VALUE', path: '/payouts' });
    await admin.put('/payouts', null);
    await expect(start()).rejects.toMatchObject({ code: 'INVALID_VALUE' });
    await admin.put('/payouts', 'true');
    await vi.waitFor(() => expect(running.value).toBe(true));
    expect([(await start()).error, logged('live_value_failed')]).toEqual([undefined, 2]);
  });
}
