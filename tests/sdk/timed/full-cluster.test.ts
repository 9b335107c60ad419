import { enqueue, Queue, runOnce, type Client } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { settle, timedTests } from './timed-test.ts';

const it = timedTests({ limits: { dataBytesMax: 1 << 20 } });
const KEEP = { keepMs: 60_000 };

async function fill(client: Client): Promise<void> {
  for (const bytes of [100_000, 10_000, 1_000, 0])
    while (await client.create('/filler-', new Uint8Array(bytes), { sequential: true }).catch(() => false));
}

it('the consumers of large items leave the free space to producers', async ({ admin }) => {
  const [session, item] = [await admin.session(), new Uint8Array(100_000)];
  for (let count = 0; count < 7; count++) await enqueue(admin, '/queue', item);
  const [queue, reads] = [new Queue(session, '/queue'), vi.spyOn(session, 'multiRead')];
  await Promise.all(Array.from({ length: 7 }, () => queue.take()));
  // Each claim has a listing of its own, so the cluster never keeps two of their replies.
  expect(reads.mock.calls.filter(([[first]]) => 'children' in first!)).toHaveLength(7);
  await settle();
  await admin.create('/rest', new Uint8Array(300_000));
  for (const path of ['/rest', '/queue']) await admin.deleteRecursive(path);
});

it('runOnce records each slot that it runs under a quota on the number of znodes', async ({ admin }) => {
  await admin.create('/run-once');
  await admin.setQuota('/run-once', { countHard: 9 });
  const job = vi.fn();
  let slot = 0;
  while (await runOnce(admin, 'job', slot, job, KEEP).catch(() => false)) slot += 1;
  expect(slot).toBeGreaterThan(0);
  expect(job).toHaveBeenCalledTimes(slot);
});

it('runOnce refuses its first slot before the work if a quota fits only the lock', async ({ admin }) => {
  await admin.create('/small');
  await admin.setQuota('/small', { countHard: 4 });
  const job = vi.fn();
  const running = runOnce(admin, 'job', 0, job, { ...KEEP, path: '/small' });
  await expect(running).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
  expect(job).not.toHaveBeenCalled();
});

it('runOnce leaves no parent for the records of a job that has only failed', async ({ admin }) => {
  const failing = runOnce(admin, 'failing', 0, () => Promise.reject(new Error('planted')), KEEP);
  await expect(failing).rejects.toThrow('planted');
  expect(await admin.exists('/run-once/failing/done')).toBeUndefined();
});

it('runOnce records a slot that began before the cluster was full, and refuses the next', async ({ admin }) => {
  const [slot, job] = ['ü'.repeat(400), vi.fn()];
  expect(await runOnce(admin, 'job', slot, () => fill(admin), KEEP)).toMatchObject({ ran: true });
  await fill(admin);
  expect(await runOnce(admin, 'job', slot, job, KEEP)).toEqual({ ran: false });
  await expect(runOnce(admin, 'job', 2, job, KEEP)).rejects.toMatchObject({ code: 'MEMORY_FULL' });
  expect(job).not.toHaveBeenCalled();
});
