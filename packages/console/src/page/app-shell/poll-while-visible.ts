/** Decides when the page may load the server: only while somebody can see it. */
import { computed, effect, signal } from '@preact/signals';
import type { Client } from '@zkl/client-sdk/web';
import { useEffect, useState } from 'preact/hooks';
import { client, refusal } from './connection.ts';

/** How long a page keeps its stream after it has lost the focus. */
const UNFOCUSED_STREAM_MS = 10_000;

const isVisible = signal(!document.hidden);
document.addEventListener('visibilitychange', () => (isVisible.value = !document.hidden));

const hadFocusRecently = signal(document.hasFocus());
let focusTimer: ReturnType<typeof setTimeout> | undefined;
function onFocusChange(): void {
  clearTimeout(focusTimer);
  if (document.hasFocus()) hadFocusRecently.value = true;
  else focusTimer = setTimeout(() => (hadFocusRecently.value = false), UNFOCUSED_STREAM_MS);
}
addEventListener('focus', onFocusChange);
addEventListener('blur', onFocusChange);

const [navigation] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
const isMultiplexed = /^h[23]/.test(navigation?.nextHopProtocol ?? '');

/**
 * How a page stays up to date. A browser opens six HTTP/1.1 connections per server, and each page
 * with a watch occupies one, so a page without the focus must close its watches and `poll`. A page
 * is `paused` while it is hidden or its credentials are refused.
 */
export const updateMode = computed<'stream' | 'poll' | 'paused'>(() => {
  if (!isVisible.value || refusal.value !== undefined) return 'paused';
  return isMultiplexed || hadFocusRecently.value ? 'stream' : 'poll';
});

const isPaused = computed(() => updateMode.value === 'paused');

export type Poll<T> = (client: Client, signal: AbortSignal) => Promise<T>;

/** In milliseconds. A function is called after each poll. */
type Interval = number | (() => number);

/**
 * Runs `step` now and then at an interval, never twice at a time, except while the page is paused.
 * Errors of `step` are ignored. Returns a function that stops it.
 */
export function repeat(step: Poll<unknown>, interval: Interval): () => void {
  return effect(() => {
    if (isPaused.value) return undefined;
    const current = client.value;
    const stop = new AbortController();
    const run = async (): Promise<void> => {
      const startedMs = performance.now();
      await step(current, stop.signal).catch(() => undefined);
      const intervalMs = typeof interval === 'number' ? interval : interval();
      // A slow server is polled less often.
      const tookMs = performance.now() - startedMs;
      if (!stop.signal.aborted) timer = setTimeout(run, Math.max(intervalMs - tookMs, Math.min(tookMs, intervalMs)));
    };
    // The timer keeps the signals that `step` reads out of this effect's dependencies.
    let timer = setTimeout(run, 0);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  });
}

export interface Polled<T> {
  /** The last result. It is kept when a later call fails, and until the first for new `keys`. */
  readonly value?: T;
  /** Set if the last call failed, or if the credentials are refused before the first result. */
  readonly error?: unknown;
}

const REFUSED = new Error('Your credentials are refused. Sign in again.');

/** Polls while the component is mounted, and starts again when one of `keys` changes. */
export function usePolled<T>(read: Poll<T>, interval: Interval, keys: readonly unknown[]): Polled<T> {
  const [state, setState] = useState<Polled<T>>({});
  useEffect(() => {
    const step: Poll<unknown> = (current, stop) =>
      read(current, stop).then(
        (value) => stop.aborted || setState({ value }),
        (error: unknown) => stop.aborted || setState((previous) => ({ ...previous, error })),
      );
    return repeat(step, interval);
  }, keys);
  return refusal.value !== undefined && state.value === undefined ? { error: REFUSED } : state;
}
