import { expect, it } from 'vitest';
import { parseRecord } from './job-record.ts';

const RUN = { scheduledAt: 1, attempts: 1 };
const VALID = { format: 1, cron: '@daily', timeZone: 'UTC', runs: [] };
const parse = (fields: object) => parseRecord(JSON.stringify({ ...VALID, ...fields }), '/job');

it.each([
  { format: 0 },
  { format: '2' },
  { cron: 1 },
  { nextAt: 1 },
  { nextAt: 'soon', plannedAt: 1 },
  { dueAt: '1' },
  { dueAt: 9e15 },
  { current: { attempts: 1 } },
  { current: { ...RUN, attempts: 0.5 } },
  { current: { ...RUN, retryAt: null } },
  { current: { ...RUN, token: 1 } },
  { disagreement: {} },
  { disagreement: { since: 1, until: null } },
  { clockStep: { from: 1 } },
  { clockStep: { to: 1 } },
  { clockStep: { from: 1, to: 1, lastSuccessAt: null } },
  { runs: {} },
  { runs: [RUN] },
  { runs: [{ outcome: 'failed' }] },
])('a record with %j is damaged', (fields) => expect(() => parse(fields)).toThrow('is damaged'));

it.each([{ nextAt: null, plannedAt: 1 }, { dueAt: 8.64e15 }, { ofLaterRelease: true }])(
  'a record with %j is valid',
  (fields) => expect(parse(fields)).toEqual({ ...VALID, ...fields }),
);
