import { Registry } from '@prometheus-io/client';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { NO_JOBS, type JobCounts } from './count-jobs.ts';
import { JobMetrics } from './job-metrics.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A leader whose nth count finds n jobs. */
function startLeader(takesMs: number) {
  const server = { epoch: 1 as number | undefined, counts: 0 };
  const registry = new Registry();
  const count = (): Promise<JobCounts> => {
    const counts = { ...NO_JOBS, jobs: ++server.counts, busyMs: takesMs };
    return new Promise((resolve) => setTimeout(resolve, takesMs, counts));
  };
  new JobMetrics(registry, { leadingEpoch: () => server.epoch, count });
  /** Takes two seconds, by which the scrape must have ended. */
  const scrape = async (): Promise<string | undefined> => {
    let text: string | undefined;
    void registry.metrics().then((result) => (text = result));
    await vi.advanceTimersByTimeAsync(2_000);
    const jobs = /^zkl_jobs (\d+)/m.exec(text!)?.[1];
    expect(text!.includes('zkl_jobs_with_problems{')).toBe(jobs !== undefined);
    return jobs;
  };
  return { server, scrape };
}

it('counts once for concurrent scrapes, and again after a time that depends on the cost', async () => {
  const { scrape } = startLeader(1_000);
  expect([...(await Promise.all([scrape(), scrape()])), await scrape()]).toEqual(['1', '1', '1']);
  await vi.advanceTimersByTimeAsync(19_000);
  expect(await scrape()).toBe('2');
});

it('does not make a scrape wait for a slow count, and gives it the previous one', async () => {
  const { scrape } = startLeader(3_000);
  expect([await scrape(), await scrape()]).toEqual([undefined, '1']);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([await scrape(), await scrape()]).toEqual(['1', '2']);
});

it('reports nothing on a follower, and nothing from an earlier epoch', async () => {
  const { server, scrape } = startLeader(3_000);
  expect([await scrape(), await scrape()]).toEqual([undefined, '1']);
  server.epoch = undefined;
  expect([await scrape(), server.counts]).toEqual([undefined, 1]);
  server.epoch = 3;
  expect([await scrape(), await scrape()]).toEqual([undefined, '2']);
});
