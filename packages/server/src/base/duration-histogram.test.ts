import { DURATION_BUCKETS_S } from '@zkl/wire';
import { Histogram, Registry } from '@prometheus-io/client';
import { expect, it } from 'vitest';
import { DurationHistogram } from './duration-histogram.ts';

it('is written as the histogram of the Prometheus client is', async () => {
  const [ours, theirs] = [new Registry(), new Registry()];
  const durations = new DurationHistogram('time', 'A time.', 'kind');
  durations.addTo(ours);
  const histogram = new Histogram({
    name: 'time',
    help: 'A time.',
    labelNames: ['kind'],
    buckets: DURATION_BUCKETS_S,
    registers: [theirs],
  });
  for (const [at, ms] of [0, 0.5, 0.51, 50, 50.1, 10_000, 10_001].entries()) {
    const kind = at % 2 === 0 ? 'get' : 'set';
    durations.observe(ms, kind);
    histogram.observe({ kind }, ms / 1000);
  }
  expect(await ours.metrics()).toBe(await theirs.metrics());
});
