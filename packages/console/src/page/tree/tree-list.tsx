import { ChevronDown } from 'lucide';
import { useLayoutEffect } from 'preact/hooks';
import { count, escapeControls } from '../format.ts';
import { childOf, parentOf } from '../znode-paths.ts';
import { Icon } from '../ui/icon.tsx';
import { draftPaths } from '../value/drafts.ts';
import { TreeFooter } from './tree-footer.tsx';
import type { TreeModel } from './tree-model.ts';
import { ROW_PX, rowId, TreeRow } from './tree-row.tsx';
import type { Row, TreeRows } from './tree-rows.ts';
import { useRows } from './use-virtual-rows.ts';
import { useStats } from './use-znode-stats.ts';
import { useTreeCursor } from './use-tree-cursor.ts';
import { PARENT_BAR_PX, useScrollAnchor, useScrollToPath } from './use-tree-scroll.ts';

export interface TreeListProps {
  readonly model: TreeModel;
  readonly rows: TreeRows;
  readonly selected: string;
  /** The path that the user is typing, which is scrolled into view instead of the selection. */
  readonly typedPath: string | undefined;
  readonly filter: string;
}

export function TreeList({ model, rows, selected, typedPath, filter }: TreeListProps) {
  const list = useRows(rows.count, ROW_PX);
  const visible = list.indexes.map((index) => ({ index, row: rows.at(index)! }));
  const znodes = visible.filter(({ row }) => row.kind === 'znode').map(({ row }) => row.path);
  const stats = useStats(znodes.length > 0 ? znodes : model.roots);
  useScrollAnchor(rows, list, selected);
  const scrollTo = useScrollToPath(model, rows, list);
  const { cursor, toggle, activate, onKeyDown } = useTreeCursor({ model, rows, list, stats, selected, scrollTo });
  // A filter sees only listed names, so it lists the children of the selected znode.
  const sought = typedPath ?? (filter === '' ? undefined : childOf(selected, ''));
  useLayoutEffect(() => scrollTo(sought ?? selected), [sought, filter]);
  const drafts = draftPaths.value;
  const cursorIndex = rows.indexOf(cursor);
  const collapse = (path: string): void => {
    model.collapse(path);
    scrollTo(path);
  };
  const top = list.offsetPx > 0 ? rows.at(Math.floor((list.offsetPx + PARENT_BAR_PX) / ROW_PX)) : undefined;
  const isLoading = [...model.lists.values()].some((children) => children.isLoading);
  return (
    <>
      {top?.kind === 'znode' && top.depth > 0 && top.position > 0 && <ParentBar row={top} onCollapse={collapse} />}
      {(filter === '' ? rows.count === 0 : rows.firstMatch === undefined) && !isLoading && (
        <p class="no-rows">{filter !== '' ? 'No listed name contains this text.' : 'The tree is empty.'}</p>
      )}
      <div
        ref={list.scroller}
        class="rows"
        role="tree"
        aria-label="Znodes"
        aria-busy={isLoading}
        aria-activedescendant={list.indexes.includes(cursorIndex) ? rowId(cursorIndex) : undefined}
        tabindex={0}
        onKeyDown={onKeyDown}
      >
        <div style={{ height: `${list.heightPx}px` }}>
          <div style={{ top: `${list.topPx}px` }}>
            {visible.map(({ index, row }) => (
              <TreeRow
                key={list.keyOf(index)}
                id={rowId(index)}
                row={row}
                stat={stats.byPath.get(row.path)}
                isExpanded={model.lists.has(row.path)}
                isCursor={index === cursorIndex}
                isSelected={row.key === selected}
                isChanged={stats.changed.has(row.path)}
                hasDraft={drafts.includes(row.path)}
                onActivate={activate}
                onToggle={toggle}
              />
            ))}
          </div>
        </div>
      </div>
      <TreeFooter rowCount={rows.count} isLoading={isLoading} state={stats.state} />
    </>
  );
}

/** Names the parent of the top row when the parent's own row has scrolled out of view. */
function ParentBar({ row, onCollapse }: { readonly row: Row; readonly onCollapse: (path: string) => void }) {
  const parent = parentOf(row.path);
  return (
    <div class="parent-bar">
      <button title="Collapse" onClick={() => onCollapse(parent)}>
        <Icon of={ChevronDown} /> <span class="name">{escapeControls(parent)}</span>
        <small>
          {count(row.position + 1)} of {count(row.siblings)}
        </small>
      </button>
    </div>
  );
}
