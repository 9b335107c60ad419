import { beforeEach, expect, it } from 'vitest';
import { TestLocks } from '../../testing/test-locks.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { formatLease, parseLease, validMs, type Lease } from './lease.ts';
import { LeasePriority, release, renew } from './renew-and-release.ts';

const NOT_HELD = { failure: { code: 'SESSION_EXPIRED' } };

let locks: TestLocks;
let lease: Lease;
beforeEach(async () => {
  locks = new TestLocks();
  lease = (await locks.acquire('holder')).lease!;
});

it('renews the lease of the holder, but not that of a waiter', async () => {
  const waiter = await locks.acquire('waiter', { keepPlace: true });
  expect(await renew(locks.call(), lease)).toMatchObject({ validMs: 950 });
  await expect(renew(locks.call(), waiter.lease!)).rejects.toMatchObject(NOT_HELD);
});

it('does not renew a waiter that has the id of the holder', async () => {
  locks.ending.add(lease.session.counter);
  const waiter = await locks.acquire('holder', { keepPlace: true });
  await expect(renew(locks.call(), waiter.lease!)).rejects.toMatchObject(NOT_HELD);
});

it.each(['barrier', 'heartbeat'] as const)('does not renew an entry that is deleted before the %s', async (step) => {
  locks.before(step, () => locks.deleteEntry(0));
  await expect(renew(locks.call(), lease)).rejects.toMatchObject(NOT_HELD);
});

it('does not renew a lease whose heartbeat is refused', async () => {
  locks.ending.add(lease.session.counter);
  await expect(renew(locks.call(), lease)).rejects.toMatchObject(NOT_HELD);
});

it('does not renew for a caller without a grant at the lock', async () => {
  const call = locks.call(permitFor('/other').permit);
  await expect(renew(call, lease)).rejects.toMatchObject({ failure: { code: 'NO_AUTH' } });
});

it.each([renew, release])('refuses a wrong secret: %o', async (use) => {
  const wrong = { ...lease, secret: new Uint8Array(32) };
  await expect(use(locks.call(), wrong)).rejects.toMatchObject({ failure: { code: 'AUTH_FAILED' } });
  expect(locks.entries).toHaveLength(1);
});

it('releases a lease, and takes it for released only after a read barrier', async () => {
  locks.steps.length = 0;
  await release(locks.call(), lease);
  await release(locks.call(), lease);
  expect([locks.entries, locks.steps]).toEqual([[], ['sessionClose', 'barrier']]);
});

it('gives priority only to a valid lease, and to one of its calls at a time', async () => {
  const priority = new LeasePriority();
  const hasPriority = (used: Lease) => priority.run(locks.call(), used, (call) => Promise.resolve(call.hasPriority));
  expect(await hasPriority({ ...lease, secret: new Uint8Array(32) })).toBe(false);
  expect(await hasPriority({ ...lease, session: { epoch: 9, counter: 9 } })).toBe(false);
  expect(await Promise.all([hasPriority(lease), hasPriority(lease)])).toEqual([true, false]);
  expect(await hasPriority(lease)).toBe(true);
});

it('parses only the text of a lease', () => {
  expect(parseLease(formatLease(lease))).toEqual(lease);
  expect(parseLease(formatLease(lease).slice(0, -1))).toBeUndefined();
});

it('allows a quarter of the TTL for drift during a long wait', () => {
  expect(validMs(1_000, 60_000)).toBe(60_000 + 950 - 250);
});

it('does not renew a lease whose heartbeat gets no response', { tags: 'slow' }, async () => {
  locks.before('heartbeat', () => new Promise(() => undefined));
  await expect(renew(locks.call(), lease)).rejects.toHaveProperty('failure');
});
