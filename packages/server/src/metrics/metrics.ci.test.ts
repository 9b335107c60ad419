import type * as PerfHooks from 'node:perf_hooks';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { expect, it, onTestFinished, vi } from 'vitest';
import { idleMetrics } from '../testing/reference/idle-metrics.ts';
import { EventMetrics } from './counters-and-histograms.ts';
import { ServerMetrics } from './metrics.ts';

vi.mock('node:perf_hooks', async (original) => {
  const hooks = await original<typeof PerfHooks>();
  const monitor = () => Object.assign(hooks.createHistogram(), { enable: vi.fn(), disable: vi.fn() });
  return { ...hooks, monitorEventLoopDelay: vi.fn(monitor) };
});

it('reports the longest event loop delay since the last scrape, without the sampling interval', async () => {
  const metrics = new ServerMetrics(idleMetrics, new EventMetrics());
  onTestFinished(() => metrics.stop());
  const { calls, results } = vi.mocked(monitorEventLoopDelay).mock;
  const histogram = results[0]!.value as PerfHooks.RecordableHistogram & { enable: () => void };
  expect(histogram.enable).toHaveBeenCalledOnce();

  async function scrapeAfter(...delaysMs: number[]): Promise<number> {
    // Node.js records the time between two samples, in nanoseconds.
    for (const delayMs of delaysMs) histogram.record((calls[0]![0]!.resolution! + delayMs) * 1e6);
    const { text } = await metrics.render();
    return Number(/^zkl_event_loop_delay_max_seconds\{.*\} (\S+)$/m.exec(text)?.[1]);
  }

  expect(await scrapeAfter(1, 400, 2)).toBeCloseTo(0.4, 3);
  expect(await scrapeAfter(30)).toBeCloseTo(0.03, 3);
  expect(await scrapeAfter()).toBe(0);
});
