import { useLayoutEffect } from 'preact/hooks';
import { timeOfDay, zoneAt } from '../format.ts';
import { useRows } from '../tree/use-virtual-rows.ts';
import { Empty } from '../ui/empty-state.tsx';
import { PathLink } from '../ui/path-link.tsx';
import { Zxid } from '../ui/zxid.tsx';
import type { ChangePreview } from '../value/value-preview.ts';
import type { FeedEntry } from './change-feed.ts';

const ROW_PX = 40;

export interface ChangeTableProps {
  readonly entries: readonly FeedEntry[];
  readonly withValues: boolean;
  readonly isPaused: boolean;
  /** The user has scrolled, or has moved the focus to a row. */
  readonly onBrowse: () => void;
  /** Shown while there are no entries. */
  readonly children: string;
}

export function ChangeTable({ entries, withValues, isPaused, onBrowse, children }: ChangeTableProps) {
  const list = useRows(entries.length, ROW_PX);
  useLayoutEffect(() => {
    if (!isPaused) list.scrollToOffset(0);
  }, [isPaused]);
  const columns = [`Received ${zoneAt(Date.now())}`, 'Zxid', 'Change', 'Path', ...(withValues ? ['Value'] : [])];
  return (
    <div class={`card change-list ${withValues ? 'with-values' : ''}`}>
      <div role="table" aria-label="Changes" aria-rowcount={entries.length + 1}>
        <div class="columns" role="row" aria-rowindex={1}>
          {columns.map((name) => (
            <span key={name} role="columnheader">
              {name}
            </span>
          ))}
        </div>
        <div
          ref={list.scroller}
          class="rows"
          role="rowgroup"
          tabindex={0}
          onScroll={(event) => event.currentTarget.scrollTop > 0 && onBrowse()}
          onFocusIn={(event) => event.target !== event.currentTarget && onBrowse()}
        >
          <div style={{ height: `${list.heightPx}px` }}>
            <div style={{ top: `${list.topPx}px` }}>
              {list.indexes.map((index) => (
                <ChangeRow key={list.keyOf(index)} entry={entries[index]!} index={index} withValues={withValues} />
              ))}
            </div>
          </div>
        </div>
      </div>
      {entries.length === 0 && <Empty title="No changes yet">{children}</Empty>}
    </div>
  );
}

interface ChangeRowProps {
  readonly entry: FeedEntry;
  readonly index: number;
  readonly withValues: boolean;
}

function ChangeRow({ entry, index, withValues }: ChangeRowProps) {
  return (
    <div class={entry.type === 'gap' ? 'gap' : ''} role="row" aria-rowindex={index + 2}>
      <small role="cell">{timeOfDay(entry.atMs)}</small>
      {entry.type === 'gap' ? (
        <span role="cell" aria-colspan={withValues ? 4 : 3}>
          {entry.reason}
        </span>
      ) : (
        <>
          <span role="cell">
            <Zxid of={entry.zxid} />
          </span>
          <span role="cell" class={`kind ${entry.type}`}>
            {entry.type}
          </span>
          <span role="cell">
            <PathLink path={entry.path} />
          </span>
          {withValues && <ValueCell {...entry} />}
        </>
      )}
    </div>
  );
}

function ValueCell({ common, before, after }: ChangePreview) {
  // The change was received while values were not shown.
  if (before === '' && after === '') return <small role="cell">not loaded</small>;
  return (
    <code role="cell" title={`${common}${before}\n${common}${after}`.trim()}>
      {common !== '' && (
        <span>
          <bdi dir="ltr">{common}</bdi>
        </span>
      )}
      {before !== '' && <del>{before}</del>} {after !== '' && <ins>{after}</ins>}
    </code>
  );
}
