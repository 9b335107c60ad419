import { expect, it } from 'vitest';
import { RequestCounts } from './request-counts.ts';

it('reports a steady rate at any moment, and none after ten seconds without a request', () => {
  const counts = new RequestCounts();
  for (let ms = 0; ms < 30_000; ms += 10) {
    if (ms >= 10_000 && ms % 1_300 === 0) expect(counts.read(ms).requestsPerSecond).toBeCloseTo(100);
    counts.add(ms % 40 === 0, ms);
  }
  expect(counts.read(30_000)).toEqual({
    requests: 3_000,
    failures: 750,
    requestsPerSecond: 100,
    failuresPerSecond: 25,
  });
  expect(counts.read(40_000)).toEqual({ requests: 3_000, failures: 750, requestsPerSecond: 0, failuresPerSecond: 0 });
});
