import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { makeError } from '../base/api/zkl-error.ts';
import type { ClientState } from './api/client.ts';
import { StatePoller } from './connection-state-poller.ts';
import { Diagnostics } from '../engine/shared/background-diagnostics.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A cluster that answers, or refuses with a code, or (undefined) is silent. */
function start() {
  const cluster = { answer: 'yes' as string | undefined, asked: 0, isLed: false, isTransferring: false };
  const ask = (): Promise<unknown> => {
    cluster.asked += 1;
    const { answer } = cluster;
    if (answer === 'yes') return Promise.resolve();
    const error = makeError({
      code: answer ?? 'TIMEOUT',
      message: 'x',
      outcome: 'rejected',
      retryable: answer !== 'NO_AUTH',
    });
    return new Promise((_, reject) => setTimeout(() => reject(error), answer === undefined ? 5_000 : 10));
  };
  const presence = new StatePoller(
    ask,
    () => cluster.isLed,
    () => cluster.isTransferring,
    new Diagnostics(false, 1, undefined),
  );
  return { cluster, presence };
}

it('asks nobody until somebody wants to know', async () => {
  const { cluster, presence } = start();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(cluster.asked).toBe(0);
  expect(presence.state).toBe('connecting');
  await vi.advanceTimersByTimeAsync(1);
  expect(presence.state).toBe('connected');
});

it('is connected at the first look when calls were answered before, until a question is not', async () => {
  const { cluster, presence } = start();
  Object.assign(cluster, { isLed: true, answer: undefined });
  expect(presence.state).toBe('connected');
  const first = await presence.states[Symbol.asyncIterator]().next();
  expect(first.value).toBe('connected');
  await vi.advanceTimersByTimeAsync(1_100);
  expect(presence.state).toBe('suspended');
  presence.close();
});

it('is connected for as long as its polls time out behind a transfer', async () => {
  const { cluster, presence } = start();
  Object.assign(cluster, { answer: undefined, isTransferring: true });
  const states: ClientState[] = [];
  presence.subscribe((state) => states.push(state));
  await vi.advanceTimersByTimeAsync(30_000);
  expect(states).not.toContain('suspended');
  for (const isTransferring of [false, true]) {
    cluster.isTransferring = isTransferring;
    await vi.advanceTimersByTimeAsync(2_300);
    expect(presence.state).toBe(isTransferring ? 'connected' : 'suspended');
  }
  presence.close();
});

it('tells that the cluster is away, and that it is back, once each', async () => {
  const { cluster, presence } = start();
  const states: ClientState[] = [];
  presence.subscribe((state) => states.push(state));
  await vi.advanceTimersByTimeAsync(5_000);
  for (const answer of [undefined, 'CONNECTION_LOSS', 'NO_QUORUM']) {
    cluster.answer = answer;
    await vi.advanceTimersByTimeAsync(3_100);
    expect(presence.state).toBe('suspended');
    cluster.answer = 'yes';
    await vi.advanceTimersByTimeAsync(5_000);
    expect(presence.state).toBe('connected');
  }
  presence.close();
  expect(presence.state).toBe('closed');
  await Promise.resolve();
  const back = ['suspended', 'connected'];
  expect(states).toEqual(['connected', ...back, ...back, ...back, 'closed']);
  const { asked } = cluster;
  await vi.advanceTimersByTimeAsync(10_000);
  expect(cluster.asked).toBe(asked);
});

it('takes a refusal for good for an answer, and a client that has too much to do for none', async () => {
  const { cluster, presence } = start();
  cluster.answer = 'NO_AUTH';
  expect(presence.state).toBe('connecting');
  await vi.advanceTimersByTimeAsync(20);
  expect(presence.state).toBe('connected');
  cluster.answer = 'CLIENT_OVERLOADED';
  await vi.advanceTimersByTimeAsync(10_000);
  expect(presence.state).toBe('connected');
});

it('is closed also while it asks', async () => {
  const { cluster, presence } = start();
  cluster.answer = undefined;
  const states: ClientState[] = [];
  const following = (async () => {
    for await (const state of presence.states) states.push(state);
  })();
  await vi.advanceTimersByTimeAsync(500);
  presence.close();
  await vi.advanceTimersByTimeAsync(10_000);
  await following;
  expect(states).toEqual(['connecting', 'closed']);
  expect(cluster.asked).toBe(1);
});
