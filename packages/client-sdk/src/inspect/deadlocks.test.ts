import { expect, it } from 'vitest';
import { findDeadlocks } from './deadlocks.ts';
import type { LockEntry, LockInfo } from './session-types.ts';

function lock(path: string, holders: number[], waiters: number[]): LockInfo {
  const entries = (ids: number[]) =>
    ids.map((id) => ({ sessionId: BigInt(id), path: `${path}/lock-${id}` }) as LockEntry);
  return {
    path,
    holders: entries(holders),
    waiters: entries(waiters),
    holderCount: holders.length,
    waiterCount: waiters.length,
  };
}

const groupsOf = (...locks: LockInfo[]): string[] =>
  findDeadlocks(locks).map((group) => group.map(({ path }) => path).join(' '));

it('finds each cycle in waiting order, without the locks that only wait for it', () => {
  const three = [lock('a', [1], [3, 9]), lock('c', [3], [2]), lock('b', [2], [1])];
  const two = [lock('x', [7, 8], [6]), lock('y', [6], [8])];
  expect(groupsOf(lock('behind', [9], [5]), ...three, ...two)).toEqual(['a b c', 'x y']);
});

it('reports neither a chain, nor a session whose tasks queue behind each other', () => {
  expect(groupsOf(lock('a', [1], [2]), lock('b', [2], [3]))).toEqual([]);
  expect(groupsOf(lock('a', [1], [1]), lock('b', [1], [1]))).toEqual([]);
});

it('does not count waiting for a job, but finds a cycle of locks among the same sessions', () => {
  const jobs = [lock('/run-once/invoices/running-7', [1], [2]), lock('/jobs/export/running-2030-01-01', [2], [1])];
  expect(groupsOf(...jobs)).toEqual([]);
  expect(groupsOf(...jobs, lock('a', [1], [2]))).toEqual([]);
  expect(groupsOf(...jobs, lock('a', [1], [2]), lock('b', [2], [1]))).toEqual(['a b']);
});

it('handles a cycle that is longer than the call stack', { tags: 'slow' }, () => {
  const locks = Array.from({ length: 20_000 }, (_, at) => lock(String(at), [at], [(at + 1) % 20_000]));
  expect(findDeadlocks(locks).map(({ length }) => length)).toEqual([20_000]);
});

it('ignores the consumers of queues, but not other locks of the same name', () => {
  const crossed = (a: string, b: string) => [lock(a, [1], [2]), lock(b, [2], [1])];
  expect(groupsOf(...crossed('/mails/takers', '/sms/takers'))).toEqual([]);
  expect(groupsOf(...crossed('/mails/takers', '/mails/retries/takers'))).toEqual([]);
  expect(groupsOf(...crossed('/mails/takers', '/locks/standby'))).toEqual([]);
  expect(groupsOf(...crossed('/locks/takers', '/locks/makers'))).toHaveLength(1);
  expect(groupsOf(...crossed('/takers', '/locks/makers'))).toHaveLength(1);
});

it('ignores the candidates of elections', () => {
  expect(groupsOf({ ...lock('a', [1], [2]), isElection: true }, lock('b', [2], [1]))).toEqual([]);
});

it('reports two semaphores that the same sessions hold and wait for only once they grant nothing', () => {
  const limits = (ageMs: number) =>
    ['/limits/a', '/limits/b'].map((path): LockInfo => {
      const limit = lock(path, [1, 2], [1, 2]);
      const createdAtMs = Date.now() - ageMs;
      return { ...limit, holders: limit.holders.map((entry) => ({ ...entry, mode: 'permit', createdAtMs })) };
    });
  expect(groupsOf(...limits(0))).toEqual([]);
  expect(groupsOf(...limits(60_000))).toHaveLength(1);
});

/** A lock or semaphore whose holders are functions of one session, each with what it waits for. */
function ofFunctions(path: string, mode: LockEntry['mode'], ...waits: string[][]): LockInfo {
  const { holders, ...rest } = lock(path, [1], [1]);
  return { ...rest, holders: waits.map((waitsFor) => ({ ...holders[0]!, mode, waitsFor, createdAtMs: 0 })) };
}

it('follows only the nested waits of functions, except those for their own lock', () => {
  const b = ofFunctions('b', 'exclusive', ['a']);
  expect(groupsOf(ofFunctions('a', 'exclusive', ['free', 'b']), b)).toEqual(['a b']);
  expect(groupsOf(ofFunctions('a', 'exclusive', []), b)).toEqual([]);
  expect(groupsOf(ofFunctions('a', 'exclusive', ['a']), b)).toEqual([]);
});

it('counts a semaphore only if none of its holders can finish, and it is not paused', () => {
  const limit = ofFunctions('limit', 'permit', ['limit'], ['a']);
  expect(groupsOf(limit, ofFunctions('a', 'exclusive', ['limit']))).toEqual(['limit a']);
  expect(groupsOf(limit, ofFunctions('a', 'exclusive', ['b']), ofFunctions('b', 'exclusive', []))).toEqual([]);
  expect(groupsOf({ ...limit, limit: 0 }, ofFunctions('a', 'exclusive', ['limit']))).toEqual([]);
});
