import { createHook } from 'node:async_hooks';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FileLogStore } from '../file-log-store.ts';
import { storeOn } from '../testing/test-store.ts';
import { MemoryDisk } from './memory-disk.ts';
import { nudgeThreadPool } from './nudge-thread-pool.ts';

/** Records the real timers and the nudges that start during a test. */
function observe(): { readonly timers: Set<NodeJS.Timeout>; readonly nudged: () => Promise<void> } {
  const timers = new Map<number, NodeJS.Timeout>();
  const running = new Set<NodeJS.Timeout>();
  let onNudge: (() => void) | undefined;
  const hook = createHook({
    init(id, type, _trigger, resource) {
      if (type === 'RANDOMBYTESREQUEST') onNudge?.();
      if (type !== 'Timeout' || !new Error().stack!.includes('nudgeThreadPool')) return;
      timers.set(id, resource as NodeJS.Timeout);
      running.add(resource as NodeJS.Timeout);
    },
    destroy: (id) => void running.delete(timers.get(id)!),
  }).enable();
  onTestFinished(() => void hook.disable());
  return { timers: running, nudged: () => new Promise((resolve) => (onNudge = resolve)) };
}

test('all users share one real timer, which lets the process exit and ends with the last user', async () => {
  const { timers, nudged } = observe();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [first, second] = [nudgeThreadPool(), nudgeThreadPool()];
  expect([...timers].map((timer) => timer.hasRef())).toEqual([false]);
  expect(vi.getTimerCount()).toBe(0);
  first[Symbol.dispose]();
  first[Symbol.dispose]();
  await nudged();
  second[Symbol.dispose]();
  await vi.waitFor(() => expect(timers.size).toBe(0), 30_000);
});

test('a store nudges while it is open, but only on a real disk', async () => {
  const { timers, nudged } = observe();
  await storeOn(new MemoryDisk()).open();
  expect(timers.size).toBe(0);
  const folder = await mkdtemp(join(tmpdir(), 'zkl-nudge-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const store = new FileLogStore({ folder, segmentBytes: 4096 });
  await store.open();
  expect(timers.size).toBe(1);
  await nudged();
  await store.close();
  await vi.waitFor(() => expect(timers.size).toBe(0), 30_000);
});
