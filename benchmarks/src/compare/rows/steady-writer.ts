import { setTimeout as delay } from 'node:timers/promises';
import { numberOf } from '../bench.ts';
import type { Generator, GeneratorEvent } from '../generators/generator.ts';

/** A period without an acknowledgement, as reported by a generator in the mode `flow`. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

const STEADY_TIMEOUT_MS = 60_000;

/** Fractional Unix time in milliseconds, like the generators' timestamps. */
export function epochMs(): number {
  return performance.timeOrigin + performance.now();
}

/** The gaps that ended after `atMs`. */
export function gapsSince(generator: Generator, atMs: number): Gap[] {
  return generator
    .all('gap')
    .map((event) => ({ from: numberOf(event, 'from'), to: numberOf(event, 'to') }))
    .filter(({ to }) => to > atMs);
}

/**
 * The length of the longest gap, without its part before the failure. The first gap would be too
 * short if a last response of the old leader ends it. The time until the longest gap ends would be
 * too long if that gap is a disk stall after the failover.
 */
export function longestPauseMs(gaps: readonly Gap[], failedAtMs: number): number {
  return Math.max(0, ...gaps.map(({ from, to }) => to - Math.max(from, failedAtMs)));
}

/**
 * The latency of the slowest write that completed after `fromMs` and was due before `toMs`. A
 * window reports only its slowest write, which counts as completed at the window's end.
 */
export function slowestWriteMs(windows: readonly GeneratorEvent[], fromMs: number, toMs: number): number {
  const slowest = windows.map((event) => ({ atMs: numberOf(event, 'at'), tookMs: numberOf(event, 'max') }));
  const affected = slowest.filter(({ atMs, tookMs }) => atMs > fromMs && atMs - tookMs < toMs);
  return Math.max(0, ...affected.map(({ tookMs }) => tookMs));
}

/** The windows with acknowledged writes that lie entirely within a period. */
export function windowsIn(generator: Generator, fromMs: number, toMs: number, windowMs: number): GeneratorEvent[] {
  return generator.all('window').filter((event) => {
    const at = numberOf(event, 'at');
    return at - windowMs >= fromMs && at <= toMs && numberOf(event, 'ops') > 0;
  });
}

/** Waits until writes have been acknowledged for `forMs`, with no gap longer than `gapMaxMs`. */
export async function steady(generator: Generator, forMs: number, gapMaxMs = 100): Promise<void> {
  const beganMs = epochMs();
  for (let nowMs = beganMs; nowMs < beganMs + STEADY_TIMEOUT_MS; nowMs = epochMs()) {
    const window = generator.all('window').at(-1);
    const flows = window !== undefined && numberOf(window, 'at') > beganMs && numberOf(window, 'ops') > 0;
    const lately = gapsSince(generator, nowMs - forMs).some(({ from, to }) => to - from > gapMaxMs);
    if (flows && !lately && nowMs - beganMs > forMs) return;
    await delay(20);
  }
  throw new Error(`writes did not become steady within ${STEADY_TIMEOUT_MS} ms`);
}
