import type { RefusalReason } from '@zkl/consensus';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { StreamBarriers } from './stream-read-barriers.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

// Each row starts with two requested barriers. A retry is the third.
it.each([
  ['does not cover a read that arrived after it was requested', 'pass 1', [1], 2, 'passed'],
  ['covers all earlier reads, in any order of responses', 'pass 2, pass 1', [1, 2], 2, 'passed passed'],
  ['that is refused covers nothing, and is retried once', 'refuse 2, wait, retry', [], 3, 'refused'],
  ['that is refused is retried after a delay', 'refuse 2, wait', [], 3, 'refused'],
  ['covers the reads of one that was refused', 'refuse 2, retry, pass 3', [1, 2], 3, 'refused passed'],
  ['is not retried while a later one is in flight', 'refuse 1, retry, wait', [], 2, ''],
  ['is not retried once a later one has passed', 'refuse 2, request, pass 3, wait', [1, 2], 3, 'refused passed'],
  ['has no effect after the stream has closed', 'refuse 2, end, pass 1, retry, wait', [], 2, 'refused'],
])('a barrier %s', (_, script, passed, requests, events) => {
  const pending: ((refusal: RefusalReason | undefined) => void)[] = [];
  const seen: string[] = [];
  const barriers = new StreamBarriers((done) => void pending.push(done), {
    onPassed: () => seen.push('passed'),
    onRefused: () => seen.push('refused'),
  });
  const numbers = [barriers.request(), barriers.request()];
  for (const [verb, number] of script.split(', ').map((step) => step.split(' '))) {
    if (verb === 'wait') vi.advanceTimersByTime(1_000);
    else if (verb === 'request' || verb === 'retry' || verb === 'end') barriers[verb]();
    else pending[Number(number) - 1]!(verb === 'pass' ? undefined : 'notLeader');
  }
  expect(numbers.filter((number) => barriers.hasPassed(number))).toEqual(passed);
  expect([pending.length, seen.join(' ')]).toEqual([requests, events]);
});
