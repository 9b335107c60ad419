import type { ChangeEvent, Stat, WatchStep } from '@zkl/client-sdk';
import { describe, expect, test } from 'vitest';
import { DueRuns } from './watch-run-input.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const stat = (version: number): Stat => ({ version }) as Stat;
const change = (type: ChangeEvent['type'], path: string, zxid: bigint, data?: string): ChangeEvent => ({
  ...{ type, path, zxid, text: () => data ?? '' },
  ...(data !== undefined && { data: bytes(data), stat: stat(Number(zxid)) }),
});
const step = (zxid: bigint, ...events: ChangeEvent[]): WatchStep => ({ kind: 'events', zxid, events });
const state = (zxid: bigint, reason: 'requested' | 'historyGone', ...paths: string[]): WatchStep => {
  const nodes = paths.map((path) => ({ path, stat: stat(0), data: bytes('old'), text: () => 'old' }));
  return { kind: 'reset', zxid, reset: { type: 'reset', reason, zxid, nodes } };
};

describe('what a command is run for', () => {
  test('the present state comes first, and is no change', () => {
    const due = new DueRuns('/a');
    expect(due.take()).toBeUndefined();
    due.add(state(5n, 'requested', '/a'));
    expect(due.take()).toEqual({
      ...{ reason: 'start', zxid: 5n, changes: 0, paths: ['/a'] },
      node: { stat: stat(0), data: bytes('old') },
    });
    expect(due.take()).toBeUndefined();
  });

  test('all changes until it is taken are one run, with the last value', () => {
    const due = new DueRuns('/a');
    due.add(step(6n, change('set', '/a', 6n, 'x')));
    due.add({ kind: 'progress', zxid: 7n });
    due.add(step(8n, change('set', '/a', 8n, 'y'), change('created', '/a/b', 8n)));
    expect(due.take()).toEqual({
      ...{ reason: 'created', zxid: 8n, changes: 3, paths: ['/a', '/a/b'] },
      node: { stat: stat(8), data: bytes('y') },
    });
    due.add(step(9n, change('deleted', '/a', 9n)));
    expect(due.take()).toMatchObject({ reason: 'deleted', changes: 1, paths: ['/a'], node: undefined });
  });

  test('a mark of progress is none', () => {
    const due = new DueRuns('/a');
    due.add({ kind: 'progress', zxid: 7n });
    expect(due.isDue).toBe(false);
  });

  test('a state in place of changes counts as one, and what was changed before it is still looked at', () => {
    const due = new DueRuns('/a');
    due.add(step(6n, change('deleted', '/a/gone', 6n)));
    due.add(state(9n, 'historyGone', '/a/b'));
    expect(due.take()).toMatchObject({ reason: 'reset', changes: 2, paths: ['/a/gone', '/a/b'], node: undefined });
  });
});
