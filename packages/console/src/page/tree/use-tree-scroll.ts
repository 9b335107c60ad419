import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { TreeModel } from './tree-model.ts';
import { ROW_PX } from './tree-row.tsx';
import type { TreeRows } from './tree-rows.ts';
import type { VirtualRows } from './use-virtual-rows.ts';

/** The height of the bar that names the parent of the top rows, and covers them. */
export const PARENT_BAR_PX = 34;

/**
 * Returns a function that expands the ancestors of a path, and scrolls to it when their lists have
 * loaded. Undefined cancels that.
 */
export function useScrollToPath(
  model: TreeModel,
  rows: TreeRows,
  list: VirtualRows,
): (path: string | undefined) => void {
  const [wanted, setWanted] = useState<string>();
  useLayoutEffect(() => {
    if (wanted === undefined || list.viewportPx === 0 || !model.reveal(wanted)) return;
    setWanted(undefined);
    const index = rows.indexNear(wanted);
    if (index >= 0) list.reveal(index, PARENT_BAR_PX);
  }, [wanted, rows, list.viewportPx]);
  return setWanted;
}

/**
 * Keeps the rows in view in place when rows are added or removed above them. The anchor is the
 * selected row if that is in view, and otherwise the top row.
 */
export function useScrollAnchor(rows: TreeRows, list: VirtualRows, selected: string): void {
  const previous = useRef(rows);
  useLayoutEffect(() => {
    const before = previous.current;
    previous.current = rows;
    if (list.offsetPx === 0) return;
    const selectedIndex = before.indexOf(selected);
    const index = list.indexes.includes(selectedIndex) ? selectedIndex : Math.ceil(list.offsetPx / ROW_PX);
    const anchor = before.at(index);
    const now = anchor?.kind === 'znode' ? rows.indexNear(anchor.path) : -1;
    if (now >= 0 && now !== index) list.scrollToOffset(list.offsetPx + (now - index) * ROW_PX);
  }, [rows]);
}
