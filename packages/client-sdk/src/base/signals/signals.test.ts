import { getEventListeners } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { joinSignals } from './join-signals.ts';
import { onAbort } from './on-abort.ts';

/** How many listeners a signal has. */
function listenersOf(signal: AbortSignal): number {
  return getEventListeners(signal, 'abort').length;
}

afterEach(() => {
  vi.useRealTimers();
});

describe('waiting for a signal', () => {
  it('has one listener for all who wait, and none when nobody does', () => {
    const { signal } = new AbortController();
    const leave = Array.from({ length: 100 }, () => onAbort(signal, () => undefined));
    expect(listenersOf(signal)).toBe(1);
    for (const each of leave) each();
    expect(listenersOf(signal)).toBe(0);
    onAbort(signal, () => undefined);
    // Those who have left leave nobody else behind.
    for (const each of leave) each();
    expect(listenersOf(signal)).toBe(1);
  });

  it('calls each once, and none that has left meanwhile', () => {
    const controller = new AbortController();
    const { signal } = controller;
    const called: string[] = [];
    const note = (): void => void called.push('twice');
    onAbort(signal, note);
    onAbort(signal, note);
    onAbort(signal, () => leaveLast());
    const leaveLast = onAbort(signal, () => called.push('last'));
    controller.abort();
    controller.abort();
    expect(called).toEqual(['twice', 'twice']);
    onAbort(signal, () => called.push('late'));
    expect(called).toEqual(['twice', 'twice', 'late']);
    expect(listenersOf(signal)).toBe(0);
  });
});

describe('joined signals', () => {
  it('are aborted by the first of them, with its reason, and let go of the others', () => {
    const [first, second] = [new AbortController(), new AbortController()];
    const joined = joinSignals([first.signal, undefined, second.signal], 60_000);
    expect(joined.signal.aborted).toBe(false);
    second.abort('why');
    first.abort('too late');
    expect(joined.signal.reason).toBe('why');
    expect([first, second].map(({ signal }) => listenersOf(signal))).toEqual([0, 0]);
    expect(joinSignals([second.signal, first.signal]).signal.reason).toBe('why');
  });

  it('are not aborted once they were released', () => {
    vi.useFakeTimers();
    const controller = new AbortController();
    const joined = joinSignals([controller.signal], 10);
    {
      using _left = joined;
    }
    expect(listenersOf(controller.signal)).toBe(0);
    expect(vi.getTimerCount()).toBe(0);
    controller.abort();
    expect(joined.signal.aborted).toBe(false);
  });

  it('keep a timeout of any length', () => {
    vi.useFakeTimers();
    const timeoutMs = 2 ** 31 + 1_000;
    const joined = joinSignals([], timeoutMs);
    vi.advanceTimersByTime(timeoutMs - 1);
    expect(joined.signal.aborted).toBe(false);
    vi.advanceTimersByTime(1);
    expect(joined.signal.reason).toMatchObject({ name: 'TimeoutError' });
    joinSignals([], Number.POSITIVE_INFINITY);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('outlive the collector: what is only waited for is still aborted', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    let abort = (): void => undefined;
    const told = new Promise<string>((resolve) => {
      const controller = new AbortController();
      abort = () => controller.abort();
      const inner = joinSignals([controller.signal]);
      const outer = joinSignals([inner.signal], 60_000);
      onAbort(outer.signal, () => resolve('by a signal'));
    });
    const timedOut = new Promise<string>((resolve) => {
      onAbort(joinSignals([joinSignals([], 20).signal]).signal, () => resolve('by a timeout'));
    });
    collect();
    await new Promise((resolve) => setTimeout(resolve, 5));
    collect();
    abort();
    expect(await Promise.all([told, timedOut])).toEqual(['by a signal', 'by a timeout']);
  });
});
