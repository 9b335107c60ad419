import { describe, expect, it } from 'vitest';
import { longestPauseMs } from './flow.js';

const FAILED_AT_MS = 5_000;
const gap = (from: number, to: number) => ({ from: FAILED_AT_MS + from, to: FAILED_AT_MS + to });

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
