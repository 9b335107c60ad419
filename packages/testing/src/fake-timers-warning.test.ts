import { afterEach, expect, it, vi } from 'vitest';
import { startTestCluster } from './index.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

it('warns when fake timers stall the cluster', { tags: 'slow' }, async () => {
  await using _cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
  const heldBack: (() => void)[] = [];
  vi.stubGlobal('setImmediate', (callback: () => void) => void heldBack.push(callback));
  const warning = await new Promise((resolve) => vi.spyOn(process, 'emitWarning').mockImplementation(resolve));
  vi.unstubAllGlobals();
  for (const callback of heldBack) callback();
  expect(warning).toContain('fake timers have replaced setImmediate');
});

it('serves calls under the fake timers that the manual recommends', async () => {
  await using cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
  const client = cluster.client({ timeoutMs: 60_000 });
  vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  await client.create('/report');
  const hourly = vi.fn();
  setTimeout(hourly, 3_600_000);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(hourly).toHaveBeenCalledOnce();
  await using session = await client.session({ timeoutMs: 60_000 });
  await session.set('/report', 'done');
  expect((await client.get('/report')).text()).toBe('done');
});
