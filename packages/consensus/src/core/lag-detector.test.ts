import { expect, it } from 'vitest';
import { createContext, zxidOf } from '../testing/sample-core-context.ts';
import { LagDetector } from './lag-detector.ts';

it('a learner lags each time that a commit has been missing for the synchronization timeout', () => {
  const ctx = createContext();
  const detector = new LagDetector(ctx);
  const lagsAfter = (ticks: number) => {
    ctx.now += ticks;
    detector.onTick();
    return detector.isLagging;
  };
  for (const committed of [zxidOf(4, 6), zxidOf(4, 7)]) {
    detector.onPing(committed);
    expect([lagsAfter(ctx.ticks.sync - 1), lagsAfter(1)]).toEqual([false, true]);
    ctx.commitTo(committed);
    detector.onPing(committed);
    expect(lagsAfter(ctx.ticks.sync)).toBe(false);
  }
});
