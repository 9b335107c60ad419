import { systemClock } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { LoopStalls } from './loop-stalls.ts';

function observe(timers: number): { stalls: LoopStalls; tickAfter: (ms: number) => number } {
  const callbacks: (() => void)[] = [];
  let [nowMs, ticks] = [0, 0];
  const every = (_: number, callback: () => void): (() => void) => (callbacks.push(callback), () => undefined);
  const stalls = new LoopStalls({ ...systemClock, monotonicMs: () => nowMs, every });
  for (let count = 0; count < timers; count++) stalls.observingClock().every(25, () => ticks++);
  const tickAfter = (ms: number): number => {
    nowMs += ms;
    for (const callback of callbacks) callback();
    return ticks;
  };
  return { stalls, tickAfter };
}

it('adds up each long delay once, and forgets it after 30 s', () => {
  const { stalls, tickAfter } = observe(2);
  stalls.onServing();
  expect([25, 125, 325, 25, 725].map(tickAfter)).toEqual([2, 4, 6, 8, 10]);
  expect(stalls.recent).toEqual({ blockedMs: 1_000, longestMs: 700 });
  for (let count = 0; count < 300; count++) tickAfter(100);
  expect(stalls.recent).toEqual({ blockedMs: 0, longestMs: 0 });
});

it('counts nothing before the server serves, and one long pause as a second', () => {
  const { stalls, tickAfter } = observe(1);
  tickAfter(900);
  stalls.onServing();
  tickAfter(20_025);
  expect(stalls.recent).toEqual({ blockedMs: 1_000, longestMs: 20_000 });
});

it('knows of a freeze before the first timer fires after it', () => {
  let nowMs = 60_000;
  let tick = (): void => undefined;
  const every = (_: number, callback: () => void): (() => void) => ((tick = callback), () => undefined);
  const stalls = new LoopStalls({ ...systemClock, monotonicMs: () => nowMs, every });
  stalls.observingClock().every(25, () => undefined);
  tick();
  nowMs += 5_000;
  expect(stalls.awakeMs).toBe(Infinity);
  nowMs += 1;
  expect(stalls.awakeMs).toBe(0);
  tick();
  nowMs += 25;
  tick();
  expect(stalls.awakeMs).toBe(25);
});
