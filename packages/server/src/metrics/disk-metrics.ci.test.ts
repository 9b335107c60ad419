import { Registry } from '@prometheus-io/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { deferred } from '../base/deferred.ts';
import { addDiskMetrics, toDiskSpace, type DiskSpace } from './disk-metrics.ts';

it('leaves out a disk that hangs, asks it once, and goes on when it answers', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const registry = new Registry();
  const hanging = deferred<DiskSpace>();
  const ask = vi
    .fn(async () => ({ freeBytes: 1, sizeBytes: 2, freeInodes: 0, inodes: 0 }))
    .mockReturnValueOnce(hanging.promise);
  addDiskMetrics(registry, ask);
  const [first] = await Promise.all([registry.metrics(), vi.runAllTimersAsync()]);
  expect(first + (await registry.metrics())).not.toMatch(/^zkl_disk/m);
  expect(ask).toHaveBeenCalledOnce();
  hanging.reject(new Error('EIO'));
  await vi.runAllTimersAsync();
  expect(await registry.metrics()).toContain('zkl_disk_free_bytes 1\n');
});

it('counts blocks as df does', () => {
  const stats = { bsize: 1 << 20, blocks: 100, bfree: 80, bavail: 30, files: 999, ffree: 1_000_000 };
  expect(toDiskSpace({ ...stats, frsize: 10 })).toEqual({
    freeBytes: 300,
    sizeBytes: 500,
    freeInodes: 999,
    inodes: 999,
  });
  expect(toDiskSpace(stats).freeBytes).toBe(30 << 20);
});
