import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { offsetToReveal, rowWindow, scrollTopAt, type RowWindow } from './virtual-list-geometry.ts';

export interface VirtualRows extends RowWindow {
  /** For the scrolling element. It needs one child of `heightPx`, with the rows at `topPx`. */
  readonly scroller: RefObject<HTMLDivElement | null>;
  readonly viewportPx: number;
  /** The indexes of the rows to render. */
  readonly indexes: readonly number[];
  /** A `key` with which a row keeps its element while in view, and a jump reuses all elements. */
  readonly keyOf: (index: number) => number;
  readonly scrollToOffset: (offsetPx: number) => void;
  /** @param coveredPx - The height at the top of the viewport that another element covers. */
  readonly reveal: (index: number, coveredPx?: number) => void;
}

/** A virtual list of rows of one height. Its cost does not depend on the number of rows. */
export function useRows(count: number, rowPx: number): VirtualRows {
  const scroller = useRef<HTMLDivElement>(null);
  const [scrollTop, setScrollTop] = useState(0);
  const [viewportPx, setViewportPx] = useState(0);
  useLayoutEffect(() => {
    const element = scroller.current!;
    const onScroll = (): void => setScrollTop(element.scrollTop);
    const observer = new ResizeObserver(() => setViewportPx(element.clientHeight));
    element.addEventListener('scroll', onScroll);
    observer.observe(element);
    setViewportPx(element.clientHeight);
    return () => {
      element.removeEventListener('scroll', onScroll);
      observer.disconnect();
    };
  }, []);

  const size = { count, rowPx, viewportPx };
  const visible = rowWindow(size, scrollTop);
  const keys = useRef({ start: 0, end: 0, base: 0 }).current;
  if (visible.start >= keys.end || visible.end <= keys.start) keys.base = visible.start;
  Object.assign(keys, { start: visible.start, end: visible.end });
  const scrollToOffset = (offsetPx: number): void => {
    const element = scroller.current!;
    element.scrollTop = scrollTopAt(size, offsetPx);
    // The scroll event would come one frame late.
    setScrollTop(element.scrollTop);
  };
  return {
    ...visible,
    scroller,
    viewportPx,
    indexes: Array.from({ length: visible.end - visible.start }, (_, index) => visible.start + index),
    keyOf: (index) => index - keys.base,
    scrollToOffset,
    reveal: (index, coveredPx) => scrollToOffset(offsetToReveal(size, visible.offsetPx, index, coveredPx)),
  };
}
