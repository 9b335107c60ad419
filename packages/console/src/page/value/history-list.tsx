import type { ZnodeVersion } from '@zkl/client-sdk/web';
import { useState } from 'preact/hooks';
import { bytes, clock, escapeControls, messageOf, zxidText } from '../format.ts';
import { Zxid } from '../ui/zxid.tsx';
import { useDeletionTime } from './deletions.ts';
import { useHistory } from './use-znode.ts';
import type { Znode } from './conditional-writes.ts';

const PAGE_VERSIONS = 12;
/** Every version comes with its data, so fewer versions of a large value are read. */
const LARGE_BYTES = 50_000;
const PAGE_VERSIONS_LARGE = 3;
const PAGES_MAX = 20;

export interface HistoryListProps {
  readonly path: string;
  readonly znode: Znode | undefined;
  readonly deletedAt: bigint | undefined;
  /** The time since which the server's change history is complete, if it is known. */
  readonly sinceMs: number | undefined;
  /** The earlier version that is shown; undefined for the current one. */
  readonly selected: ZnodeVersion | undefined;
  readonly onSelect: (version: ZnodeVersion | undefined) => void;
}

/** The time of day, preceded by the date unless that is today. */
function timeText(atMs: number): string {
  const date = new Date(atMs);
  if (date.toDateString() === new Date().toDateString()) return clock(atMs);
  return `${date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} ${clock(atMs)}`;
}

function DeletionTime({ path, zxid }: { readonly path: string; readonly zxid: bigint }) {
  const atMs = useDeletionTime(path, zxid);
  return <small>{atMs !== undefined && timeText(atMs)}</small>;
}

export function HistoryList({ path, znode, deletedAt, sinceMs, selected, onSelect }: HistoryListProps) {
  const [pages, setPages] = useState(1);
  const limit = pages * ((znode?.stat.dataLength ?? 0) > LARGE_BYTES ? PAGE_VERSIONS_LARGE : PAGE_VERSIONS);
  const { value: history, error } = useHistory(path, znode?.stat.mzxid ?? deletedAt, limit);
  return (
    <section class="history" aria-label="History">
      <h2>History</h2>
      {history?.versions.map((version, index) => {
        const { zxid, stat, caller } = version;
        const by = caller !== undefined && <small class="written-by">by {escapeControls(caller)}</small>;
        const key = String(zxid);
        if (stat === undefined)
          return (
            <div key={key} class="version">
              <b class="bad">Deleted</b> <span /> <DeletionTime path={path} zxid={zxid!} /> <Zxid of={zxid!} /> {by}
            </div>
          );
        // The history can be one read behind the znode. A version without a zxid is the oldest.
        const isCurrent =
          znode !== undefined &&
          (zxid === undefined ? index === 0 && stat.version === znode.stat.version : zxid === znode.stat.mzxid);
        const mtime = isCurrent ? znode.stat.mtime : stat.mtime;
        return (
          <button
            key={key}
            class="version"
            aria-pressed={selected === undefined ? isCurrent : selected.zxid === zxid}
            onClick={() => onSelect(isCurrent ? undefined : version)}
          >
            <b>Version {stat.version}</b> <small>{isCurrent ? 'current' : bytes(stat.dataLength)}</small>{' '}
            <small>{mtime > 0 && timeText(mtime)}</small> {zxid !== undefined && <Zxid of={zxid} />} {by}
          </button>
        );
      })}
      {history?.more && pages < PAGES_MAX && <button onClick={() => setPages(pages + 1)}>Show older versions</button>}
      <small>
        {history === undefined
          ? error === undefined
            ? 'Loading'
            : messageOf(error)
          : history.more
            ? pages === PAGES_MAX && 'Use zkl history for older versions.'
            : history.rememberedAfter === 0n
              ? 'The history is complete.'
              : `This server keeps the changes since ${sinceMs === undefined ? `zxid ${zxidText(history.rememberedAfter)}` : timeText(sinceMs)}.`}
      </small>
    </section>
  );
}
