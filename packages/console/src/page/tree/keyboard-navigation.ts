import { parentOf } from '../znode-paths.ts';
import type { TreeRows } from './tree-rows.ts';

export type KeyAction = { readonly kind: 'move'; readonly index: number } | { readonly kind: 'toggle' | 'activate' };

export interface Cursor {
  /** The row of the cursor; -1 if it is on none. */
  readonly index: number;
  /** Undefined if the row has no children. */
  readonly isExpanded: boolean | undefined;
  /** The number of rows that fit the viewport. */
  readonly pageRows: number;
}

/** What a key does, following the WAI-ARIA tree view pattern. Undefined for other keys. */
export function keyAction(key: string, rows: TreeRows, { index, isExpanded, pageRows }: Cursor): KeyAction | undefined {
  const move = (to: number): KeyAction => ({ kind: 'move', index: Math.max(0, Math.min(rows.count - 1, to)) });
  switch (key) {
    case 'ArrowDown':
      return move(index + 1);
    case 'ArrowUp':
      return move(index - 1);
    case 'PageDown':
      return move(index + pageRows);
    case 'PageUp':
      return move(index - pageRows);
    case 'Home':
      return move(0);
    case 'End':
      return move(rows.count - 1);
    case 'Enter':
    case ' ':
      return { kind: 'activate' };
    case 'ArrowRight':
      return isExpanded === false ? { kind: 'toggle' } : move(isExpanded ? index + 1 : index);
    case 'ArrowLeft': {
      if (isExpanded) return { kind: 'toggle' };
      const row = rows.at(index);
      const parent = row === undefined ? -1 : rows.indexOf(row.kind === 'znode' ? parentOf(row.path) : row.path);
      return move(parent < 0 ? index : parent);
    }
    default:
      return undefined;
  }
}
