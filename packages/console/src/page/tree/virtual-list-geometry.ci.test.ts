import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HEIGHT_MAX_PX, offsetToReveal, rowWindow, scrollTopAt } from './virtual-list-geometry.ts';

const size = fc.record({
  count: fc.oneof(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: 3_000_000 })),
  rowPx: fc.constantFrom(28, 34),
  viewportPx: fc.integer({ min: 150, max: 4_000 }),
});

describe('a virtual list', () => {
  it('renders few rows, which fill the viewport, in an element of limited height', async () => {
    await fc.assert(
      fc.property(size, fc.nat(HEIGHT_MAX_PX), (list, wanted) => {
        const { start, end, topPx, heightPx } = rowWindow(list, wanted);
        const scrollTop = Math.max(0, Math.min(wanted, heightPx - list.viewportPx));
        expect(heightPx).toBeLessThanOrEqual(HEIGHT_MAX_PX);
        expect(end - start).toBeLessThan(list.viewportPx / list.rowPx + 15);
        expect(topPx).toBeLessThanOrEqual(scrollTop + 0.01);
        expect(topPx + (end - start) * list.rowPx + 0.01).toBeGreaterThan(
          Math.min(heightPx, scrollTop + list.viewportPx),
        );
      }),
    );
  });

  it('can scroll to every row, also beyond the maximum height', async () => {
    await fc.assert(
      fc.property(size, fc.nat(), fc.nat(HEIGHT_MAX_PX), (list, number, scrollTop) => {
        const index = number % list.count;
        const target = offsetToReveal(list, rowWindow(list, scrollTop).offsetPx, index);
        const { offsetPx } = rowWindow(list, scrollTopAt(list, target));
        expect(index * list.rowPx - offsetPx).toBeGreaterThan(-0.01);
        expect((index + 1) * list.rowPx - offsetPx).toBeLessThan(list.viewportPx + 0.01);
      }),
    );
  });

  it('does not move for a visible row, and keeps a row clear of a covering element', () => {
    const list = { count: 1_000, rowPx: 10, viewportPx: 200 };
    expect(offsetToReveal(list, 500, 60, 30)).toBe(500);
    expect(offsetToReveal(list, 500, 51, 30)).toBe(480);
  });
});
