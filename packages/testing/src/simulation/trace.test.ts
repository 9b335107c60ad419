import { expect, test } from 'vitest';
import { difference, excerpt, show, type TraceEvent } from './trace.ts';

const event = (key: string, details?: Partial<TraceEvent>): TraceEvent => ({
  atMs: 0,
  key,
  text: () => key,
  ...details,
});
const call = (by: string, method: string): TraceEvent => event(`${by} ${method}`, { call: { by, method } });
const other = Array.from({ length: 5 }, () => call('b', 'read'));

test('an excerpt has the calls of a stale holder, and the predecessor of the failing call', () => {
  const stale = [event('a has lost', { mark: '*' }), ...other, call('a', 'write')];
  const later = [event('a acquires'), call('a', 'delete'), call('a', 'charge'), ...other, call('b', 'charge')];
  expect(
    excerpt([...stale, ...later])
      .join('\n')
      .match(/ a .*/g),
  ).toEqual([' a has lost', ' a write', ' a charge']);
});

test('a value is shown without the state that changes after the call', () => {
  expect([{ signal: AbortSignal.abort() }, new Response('a')].map(show)).toEqual([
    '{ signal: AbortSignal }',
    'Response 200',
  ]);
});

test('a replay may print something else', () => {
  expect(difference([event('a prints', { isOutput: true }), ...other], other)).toBeUndefined();
});
