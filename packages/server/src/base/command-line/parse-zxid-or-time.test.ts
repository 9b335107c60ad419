import { expect, it } from 'vitest';
import { parseZxidOrTime, readZxid, readZxidMoment } from './parse-zxid-or-time.ts';

const timeMs = Date.UTC(2026, 2, 14, 9, 30);
const nowMs = timeMs + 90 * 60_000;
const zxid = 0x1_0004_0000_0007n;

it.each([
  ['stat, history, undo and the log', '2026-03-14T09:30:00.000Z'],
  ['schedules', '2026-03-14T09:30:00Z'],
  ['the console', '2026-03-14 09:30:00 UTC'],
  ['a tooltip of the console', 'Sat Mar 14 2026 10:30:00 GMT+0100 (Central European Standard Time)'],
  ['the name of a backup', '20260314T093000Z'],
  ['the mtime of --json', '1773480600000'],
  ['a metric', '1773480600'],
  ['date +%s.%N', '1773480600.000000000'],
  ['the manual', '2026-03-14T09:30Z'],
  ['kubectl logs', '2026-03-14T09:30:00.000999999Z'],
  ['kubectl describe', 'Sat, 14 Mar 2026 10:30:00 +0100'],
  ['journalctl', '2026-03-14T10:30:00+0100'],
  ['systemctl', 'Sat 2026-03-14 10:30:00 CET'],
  ['Postgres', '2026-03-14 10:30:00+01'],
  ['Alertmanager', '2026-03-14 09:30:00.000 +0000 UTC'],
  ['date', 'Sat Mar 14 09:30:00 UTC 2026'],
  ['date in New York', 'Sat Mar 14 05:30:00 AM EDT 2026'],
  ['date in Dubai', 'Sat 14 Mar 2026 01:30:00 PM +04'],
  ['date -Ins', '2026-03-14T15:00:00,000000000+05:30'],
  ['git', 'Sat Mar 14 02:30:00 2026 -0700'],
  ['HTTP', 'Sat, 14 Mar 2026 09:30:00 GMT'],
  ['Grafana', 'now-90m'],
  ...[' 2026-03-14t09:30z\n', '2026-03-14 9:30 utc', '2026-03-14 10:30 UTC+1', '2026-03-14 12:30 AM -09:00'].map(
    (text) => ['a person', text],
  ),
  ...['90m ago', '1h30m ago', '1.5 hours ago', '5400 seconds ago'].map((text) => ['a person', text]),
])('reads a time from %s: %j', (_, text) => {
  expect(parseZxidOrTime(text, nowMs)).toEqual({ timeMs });
});

it.each([
  '0x1000400000007',
  '65540:7',
  '0x1000400000007 (65540:7)',
  '281492156579847',
  'orders-20260314T093000Z-0001000400000007.zklb',
  'follow-00000001-0001000400000007.zklw',
  'snapshot-0001000400000007.zkl',
])('reads the zxid or token %j', (text) => {
  expect([readZxid(text), parseZxidOrTime(text, nowMs)]).toEqual([zxid, { zxid }]);
});

it.each([
  ['09:30', 'no date'],
  ['1:05', 'no date'],
  ['09:30Z', 'no date'],
  ['09:30:00.123', 'no date'],
  ['9:30 pm', 'no date'],
  ['2026-03-14', 'no time of day'],
  ['2026-03-14 09:30:00', 'no zone'],
  ['2026-03-14 09:30 CST', 'several meanings'],
  ['2026-03-14 09:30 +25', 'unknown'],
  ['2026-02-30T09:30Z', 'no such date'],
  ['2026-03-14T25:00Z', 'no such date'],
  ['2026-03-14T11:01Z', 'in the future'],
  ['10m', '"10m ago"'],
  [String(412 * 2 ** 32 + 5), 'Unix time or a zxid'],
  ...[
    '',
    '12',
    '10000000c',
    '0001000400000007',
    'yesterday',
    'now-1M',
    '03/04/2026 09:30Z',
    '1:4294967296',
    `0x1${'0'.repeat(16)}`,
  ].map((text) => [text, 'or epoch:counter']),
])('refuses %j: %s', (text, cause) => {
  expect(parseZxidOrTime(text, nowMs)).toEqual({ problem: expect.stringContaining(cause) as unknown });
});

it.each([new Date(NaN), new Date(-1), -1n, 2n ** 64n])('refuses the value %s from a program', (given) => {
  expect(parseZxidOrTime(given, nowMs)).toHaveProperty('problem');
});

it('reads a hexadecimal zxid of epoch 0, as an imported tree has', () => {
  expect(parseZxidOrTime('0xc', nowMs)).toEqual({ zxid: 12n });
});

it('marks a zxid that could be a time of day', () => {
  expect(parseZxidOrTime('3:12', nowMs)).toEqual({ zxid: 0x3_0000_000cn, mayBeClock: true });
  for (const text of ['3:7', '3:60', '24:12', '0x30000000c (3:12)'])
    expect(parseZxidOrTime(text, nowMs)).toEqual({ zxid: expect.any(BigInt) as unknown });
});

it('refuses a time for a flag that takes only a zxid, but no usual zxid in decimal', () => {
  for (const text of ['09:30', '1773480600', '1773480600000', '10m ago', '2026-03-14 09:30', '12'])
    expect(readZxidMoment(text, nowMs), text).toBeUndefined();
  for (const epoch of [1n, 412n, 4_717n, 400_000n, 400_000_000n]) {
    const zxid = (epoch << 32n) + 5n;
    expect(readZxidMoment(String(zxid), nowMs)).toEqual({ zxid });
  }
});
