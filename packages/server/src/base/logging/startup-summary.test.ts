import { expect, it } from 'vitest';
import { StartupSummary } from './startup-summary.ts';

/** The greeting's lines, and the names of the events that it leaves alone. */
function outputOf(listening: object, events: string): string[] {
  const greeting = new StartupSummary();
  const fields = {
    address: '127.0.0.1:7001',
    dataFolder: 'data',
    fresh: true,
    tls: 'off',
    members: 1,
    version: '1.2.3',
  };
  return `listening ${events}`
    .split(' ')
    .map((event) => greeting.replace({ level: 30, time: '', event, ...fields, ...listening }) ?? `${event}\n`)
    .join('')
    .trimEnd()
    .split('\n');
}

const SERVING = 'Now serving. To connect, set ZKL_ENDPOINTS=127.0.0.1:7001';

it('hides the routine of a first start, but no other event and no repetition', () => {
  const events = 'looking leading serving disk_low history level_prepared level_raised looking serving level_raised';
  expect(outputOf({}, events)).toEqual([
    'zkl 1.2.3 is listening on 127.0.0.1:7001, with new data in data',
    ...[SERVING, 'disk_low', 'looking', 'serving', 'level_raised'],
  ]);
});

it('hides no warning', () => {
  const greeting = new StartupSummary();
  greeting.replace({ level: 30, time: '', event: 'listening', members: 1 });
  expect(greeting.replace({ level: 40, time: '', event: 'looking' })).toBeUndefined();
  expect(greeting.replace({ level: 30, time: '', event: 'looking' })).toBe('');
});

it('shows that existing data moves to a new feature level', () => {
  const lines = outputOf({ fresh: false }, 'looking leading serving level_prepared level_raised');
  expect(lines.slice(1)).toEqual([SERVING, 'level_prepared', 'level_raised']);
});

it('keeps the log of a server that has peers', () => {
  expect(outputOf({ members: 3 }, 'looking leading serving')).toEqual(['listening', 'looking', 'leading', 'serving']);
  expect(outputOf({}, 'following serving history').slice(1)).toEqual(['following', 'serving', 'history']);
});

it.each([
  [{ address: '0.0.0.0:1' }, '127.0.0.1:1'],
  [{ address: '[::]:1' }, '127.0.0.1:1'],
  [{ address: '[::1]:1', tls: 'optional' }, '[::1]:1'],
  [{ tls: 'auto', caFile: 'a\n.pem' }, '127.0.0.1:7001 and ZKL_CA_FILE=a\\n.pem'],
  [{ tls: 'required' }, 'https://127.0.0.1:7001, and ZKL_CA_FILE for a private CA'],
  [{ tls: 'required', consoleUrl: 'https://a:1/console/' }, 'https://a:1, and ZKL_CA_FILE for a private CA'],
])('says how to connect with %o', (listening, endpoints) => {
  expect(outputOf(listening, 'serving').at(-1)).toBe(`Now serving. To connect, set ZKL_ENDPOINTS=${endpoints}`);
});
