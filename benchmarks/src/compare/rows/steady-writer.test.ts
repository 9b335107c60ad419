import { describe, expect, it } from 'vitest';
import { longestPauseMs, slowestWriteMs } from './steady-writer.ts';

const FAILED_AT_MS = 5_000;
const gap = (from: number, to: number) => ({ from: FAILED_AT_MS + from, to: FAILED_AT_MS + to });

it('the slowest write of a failover may complete late, but must have been due during it', () => {
  const windows = [
    { event: 'window', at: 4_900, max: 3_000 },
    { event: 'window', at: 5_250, max: 90 },
    { event: 'window', at: 7_000, max: 1_900 },
    { event: 'window', at: 9_000, max: 2_500 },
  ];
  expect(slowestWriteMs(windows, FAILED_AT_MS, FAILED_AT_MS + 1_000)).toBe(1_900);
});

describe('the longest pause after a failure', () => {
  it('leaves out the time before the failure', () => {
    expect(longestPauseMs([gap(-20, 70)], FAILED_AT_MS)).toBe(70);
  });

  it('is not ended by a last response of the old leader', () => {
    expect(longestPauseMs([gap(-15, 2), gap(2, 1_402)], FAILED_AT_MS)).toBe(1_400);
  });

  it('leaves out the time between the failover and a later stall', () => {
    expect(longestPauseMs([gap(0, 60), gap(950, 1_030)], FAILED_AT_MS)).toBe(80);
  });
});
