import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { navigate } from '../app-shell/router.ts';
import { childOf } from '../znode-paths.ts';
import { keyAction } from './keyboard-navigation.ts';
import type { TreeModel } from './tree-model.ts';
import { ROW_PX } from './tree-row.tsx';
import type { Row, TreeRows } from './tree-rows.ts';
import { PARENT_BAR_PX } from './use-tree-scroll.ts';
import type { VirtualRows } from './use-virtual-rows.ts';
import type { RowStats } from './use-znode-stats.ts';

/** The selection follows the keyboard after this pause, because browsers drop rapid navigations. */
const SELECT_DELAY_MS = 150;

export interface TreeCursorInput {
  readonly model: TreeModel;
  readonly rows: TreeRows;
  readonly list: VirtualRows;
  readonly stats: RowStats;
  readonly selected: string;
  /** Scrolls to a path once it is listed. Undefined cancels that. */
  readonly scrollTo: (path: string | undefined) => void;
}

export interface TreeCursor {
  /** The key of the row that has the keyboard cursor. */
  readonly cursor: string;
  readonly toggle: (path: string) => void;
  readonly activate: (row: Row) => void;
  readonly onKeyDown: (event: KeyboardEvent) => void;
}

/** Handles clicks and keys in the tree. */
export function useTreeCursor({ model, rows, list, stats, selected, scrollTo }: TreeCursorInput): TreeCursor {
  const [cursor, setCursor] = useState(selected);
  const selectTimer = useRef<ReturnType<typeof setTimeout>>(undefined);
  /** The selection that the keyboard has asked for. The cursor may already be further. */
  const requested = useRef<string>(undefined);
  const moveCursor = (key: string, path?: string): void => {
    clearTimeout(selectTimer.current);
    setCursor(key);
    scrollTo(path);
  };
  useLayoutEffect(() => {
    if (requested.current !== selected) moveCursor(selected, selected);
    requested.current = undefined;
  }, [selected, model]);
  useLayoutEffect(() => () => clearTimeout(selectTimer.current), []);

  const toggle = (path: string): void => void (model.lists.has(path) ? model.collapse(path) : model.expand(path));
  const activate = (row: Row): void => {
    if (row.kind === 'znode') {
      moveCursor(row.key);
      const hasChildren = (stats.byPath.get(row.path)?.numChildren ?? 0) > 0;
      if (hasChildren && (row.path === selected || !model.lists.has(row.path))) toggle(row.path);
      navigate('tree', row.path);
    } else if (row.kind !== 'problem') {
      const from = row.kind === 'later' ? row.label : '';
      const target = from === '' ? row.path : childOf(row.path, from);
      model.startAt(row.path, from);
      moveCursor(target, target);
    }
  };
  const moveTo = (index: number): void => {
    const { kind, key, path } = rows.at(index)!;
    moveCursor(key);
    list.reveal(index, PARENT_BAR_PX);
    if (kind !== 'znode') return;
    selectTimer.current = setTimeout(() => {
      requested.current = path === selected ? undefined : path;
      navigate('tree', path, { replace: true });
    }, SELECT_DELAY_MS);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.altKey || event.ctrlKey || event.metaKey || rows.count === 0) return;
    const index = cursor === '/' ? -1 : rows.indexNear(cursor);
    const row = rows.at(index);
    // A row that has just come into view has no stat yet, and may have children.
    const isLeaf = row?.kind !== 'znode' || stats.byPath.get(row.path)?.numChildren === 0;
    const isExpanded = isLeaf ? undefined : model.lists.has(row.path);
    const action = keyAction(event.key, rows, { index, isExpanded, pageRows: Math.floor(list.viewportPx / ROW_PX) });
    if (action === undefined) return;
    event.preventDefault();
    if (action.kind === 'move') moveTo(action.index);
    else if (row !== undefined && action.kind === 'toggle') toggle(row.path);
    else if (row !== undefined) activate(row);
  };
  return { cursor, toggle, activate, onKeyDown };
}
