import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { CallOptions } from '../../base/api/call-options.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import type { ZnodeCalls } from '../../base/api/znode-calls.ts';
import { sharedDeadline, updateZnode } from './update-znode.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const refusal = (code: 'BAD_VERSION' | 'ABORTED' | 'TIMEOUT') =>
  makeError({ code, message: code, outcome: 'rejected' });

/** Znodes that count their writes, behind calls that take a millisecond. */
function startClient() {
  const state = { attempts: 0, isDown: false, writes: new Map<string, number>() };
  const calls = {
    async get(path: string, { signal }: CallOptions) {
      if (signal?.aborted) throw refusal('ABORTED');
      state.attempts += 1;
      await sleep(state.isDown ? 10_000 : 1);
      if (state.isDown) throw refusal('TIMEOUT');
      return { stat: { mzxid: state.writes.get(path) ?? 0 } };
    },
    async set(path: string, _: unknown, { mzxid }: { mzxid: number }) {
      await sleep(1);
      if (mzxid !== (state.writes.get(path) ?? 0)) throw refusal('BAD_VERSION');
      state.writes.set(path, mzxid + 1);
      return {};
    },
  } as unknown as ZnodeCalls;
  const update = (fn: () => unknown = () => undefined, options: CallOptions = {}, path = '/a'): Promise<unknown> =>
    updateZnode(calls, path, {
      ifMissing: 'reject',
      call: sharedDeadline(options),
      edit: async () => ({ value: await fn(), data: null }),
    }).then(
      () => 'written',
      (error: { code?: string }) => error.code ?? 'thrown',
    );
  return { state, update };
}

/** The distinct outcomes of the updates after that time. */
async function after(ms: number, updates: Promise<unknown>[]): Promise<unknown[]> {
  await vi.advanceTimersByTimeAsync(ms);
  return [...new Set(await Promise.all(updates.map((each) => Promise.race([each, Promise.resolve('pending')]))))];
}

const times = <T>(count: number, start: () => T): T[] => Array.from({ length: count }, start);

it('makes one attempt for each of 100 concurrent updates, while another znode does not wait', async () => {
  const { state, update } = startClient();
  const updates = times(100, () => update());
  expect(await after(2, [update(undefined, {}, '/b')])).toEqual(['written']);
  expect([await after(200, updates), state.attempts]).toEqual([['written'], 101]);
});

it('takes turns again after a function has hung, and after one has thrown', async () => {
  const { state, update } = startClient();
  void update(() => new Promise(() => undefined));
  const updates = [update(() => Promise.reject(new Error())), ...times(100, () => update())];
  expect(await after(500, updates)).toEqual(['thrown', 'written']);
  expect(state.attempts).toBe(102);
});

it('completes functions that update their own znode, and those of each other', async () => {
  const { state, update } = startClient();
  const once = (path: string) => vi.fn().mockImplementationOnce(() => update(undefined, {}, path));
  const updates = [update(once('/a')), update(once('/c'), {}, '/b'), update(once('/b'), {}, '/c'), update()];
  expect(await after(1_000, updates)).toEqual(['written']);
  expect(Object.fromEntries(state.writes)).toEqual({ '/a': 3, '/b': 2, '/c': 2 });
});

it('ends a wait at its timeout or its signal, without letting a later update overtake', async () => {
  const { state, update } = startClient();
  const [stop, never] = [new AbortController(), vi.fn()];
  const first = update(() => sleep(100));
  const leaving = [{ timeoutMs: 10 }, { signal: stop.signal }, { signal: AbortSignal.abort() }].map((options) =>
    update(never, options),
  );
  const last = update();
  stop.abort();
  expect(await after(10, leaving)).toEqual(['TIMEOUT', 'ABORTED']);
  expect([await after(100, [first, last]), state.attempts]).toEqual([['written'], 2]);
  expect(never).not.toHaveBeenCalled();
});

it('does not add up the timeouts of an outage', async () => {
  const { state, update } = startClient();
  state.isDown = true;
  expect(
    await after(
      13_000,
      times(200, () => update()),
    ),
  ).toEqual(['TIMEOUT']);
});

it('bounds the attempts of slow functions', async () => {
  const { state, update } = startClient();
  expect(
    await after(
      60_000,
      times(100, () => update(() => sleep(400))),
    ),
  ).toEqual(['written']);
  expect(state.attempts).toBeLessThan(500);
});
