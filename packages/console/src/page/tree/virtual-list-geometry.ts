/** The geometry of a virtual list whose rows have one height. */

/**
 * The maximum height of the scrolled element in CSS pixels. Chromium limits an element to 2^25
 * device pixels, and a display can have four of those per CSS pixel.
 */
export const HEIGHT_MAX_PX = 8_000_000;
/** The number of rows rendered beyond each edge of the viewport. */
const OVERSCAN = 3;

export interface ListSize {
  readonly count: number;
  readonly rowPx: number;
  readonly viewportPx: number;
}

/** The rows to render at one scroll position. */
export interface RowWindow {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
  /** The distance of the viewport from the first row, as if all rows were laid out. */
  readonly offsetPx: number;
  /** The position of row `start` in the scrolled element. */
  readonly topPx: number;
  /** The height of the scrolled element. */
  readonly heightPx: number;
}

/** Pixels of rows per scrolled pixel: more than 1 if the list exceeds the maximum height. */
function scaleOf({ count, rowPx, viewportPx }: ListSize): number {
  return Math.max(1, (count * rowPx - viewportPx) / (HEIGHT_MAX_PX - viewportPx));
}

export function rowWindow(size: ListSize, scrollTop: number): RowWindow {
  const { count, rowPx, viewportPx } = size;
  const heightPx = Math.min(count * rowPx, HEIGHT_MAX_PX);
  const scrolled = Math.max(0, Math.min(scrollTop, heightPx - viewportPx));
  const offsetPx = scrolled * scaleOf(size);
  const start = Math.max(0, Math.floor(offsetPx / rowPx) - OVERSCAN);
  const end = Math.min(count, Math.ceil((offsetPx + viewportPx) / rowPx) + OVERSCAN);
  return { start, end, offsetPx, topPx: scrolled + start * rowPx - offsetPx, heightPx };
}

/** The scroll position that has this {@link RowWindow.offsetPx}. */
export function scrollTopAt(size: ListSize, offsetPx: number): number {
  return Math.max(0, offsetPx) / scaleOf(size);
}

/**
 * The offset at which a row is visible. A nearby row is scrolled to the edge, and a distant row to
 * the middle.
 *
 * @param coveredPx - The height at the top of the viewport that another element covers.
 */
export function offsetToReveal(
  { rowPx, viewportPx }: ListSize,
  offsetPx: number,
  index: number,
  coveredPx = 0,
): number {
  const topPx = index * rowPx;
  const nearest = Math.min(topPx - coveredPx, Math.max(offsetPx, topPx + rowPx - viewportPx));
  return Math.max(0, Math.abs(nearest - offsetPx) > viewportPx ? topPx - (viewportPx - rowPx) / 2 : nearest);
}
