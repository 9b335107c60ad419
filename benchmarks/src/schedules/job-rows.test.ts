import { expect, it } from 'vitest';
import { variedRows } from './job-rows.ts';

it('has thousands of expressions in hundreds of zones, and no pair twice', () => {
  const rows = variedRows(9_000, Date.parse('2024-06-01T12:00Z'));
  expect(new Set(rows.map(({ cron }) => cron)).size).toBeGreaterThan(2_500);
  expect(new Set(rows.map(({ timeZone }) => timeZone)).size).toBeGreaterThan(400);
  expect(new Set(rows.map(({ cron, timeZone }) => `${cron} ${timeZone}`)).size).toBe(rows.length);
});
