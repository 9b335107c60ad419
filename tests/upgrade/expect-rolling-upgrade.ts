import { expect } from 'vitest';
import type { Sdk } from './clients.js';
import { thisRelease, type LastRelease } from './programs.js';
import { changeReleases } from './trial.js';

const WRITES_PER_SECOND = 500;

/** Upgrades three servers under load, downgrades and upgrades them again. No call may fail. */
export async function expectRollingUpgrade(last: LastRelease, sdk: Sdk): Promise<void> {
  const current = thisRelease(process.env['ZKL_SERVER_PROGRAM'] as string);
  const releases = [last.server, current, last.server, current];
  const report = await changeReleases({ releases, sdk, rate: WRITES_PER_SECOND });
  expect(report.faults).toEqual([]);
  expect(report.writes).toBeGreaterThan(WRITES_PER_SECOND);
  expect(report.equalStates).toBe(true);
  expect(report.histories).toHaveLength(2);
  expect(new Set(report.histories).size).toBe(1);
  expect(report.changes.map(({ exitCode }) => exitCode)).toEqual(Array(9).fill(0));
}
