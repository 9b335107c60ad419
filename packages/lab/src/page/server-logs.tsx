/** Shows each server's log as a row, below the row of the committed writes. */
import { formatZxid } from '@zkl/consensus';
import { useMemo } from 'preact/hooks';
import type { Frame } from '../run/recorded-frame.ts';
import { cellsOf, type ServerView } from '../run/server-view.ts';
import { CELL_WORDS, describeLog, nameWrites } from '../run/phrases.ts';
import { tint } from './ring-geometry.ts';

/** The number of log positions that are shown. The stylesheet has the same number. */
const COLUMNS = 12;

export function ServerLogs({ frame, hasClients = false }: { readonly frame: Frame; readonly hasClients?: boolean }) {
  const after = Math.max(COLUMNS, ...frame.servers.map(({ last }) => last?.place ?? 0)) - COLUMNS;
  const committed = useMemo(() => <Committed frame={frame} after={after} />, [frame.committed, frame.lost, after]);
  const hasDashes = frame.committed.some(({ place }) => place > frame.committed.length);
  return (
    <section class={frame.servers.length > 5 ? 'logs many' : 'logs'} aria-label="The logs">
      {hasClients && committed}
      {frame.servers.map((view) => (
        <Log key={view.id} view={view} after={after} />
      ))}
      <p class="legend" aria-hidden="true">
        <span>
          <i class="cell received">A</i> received
        </span>
        <span>
          <i class="cell disk">A</i> on disk
        </span>
        <span>
          <i class="cell kept">A</i> committed
        </span>
        {hasDashes && (
          <span class="wide">
            <b>“–”</b> never answered
          </span>
        )}
      </p>
    </section>
  );
}

function Committed({ frame: { committed, lost }, after }: { readonly frame: Frame; readonly after: number }) {
  // If two writes were committed at the same position, the lost one is shown.
  const shown = new Map(
    [...committed, ...lost]
      .filter(({ place }) => place > after && place <= after + COLUMNS)
      .map((write) => [write.place, write]),
  );
  const newest = Math.max(after, ...shown.keys());
  const unanswered = Array.from({ length: newest - after }, (_, index) => after + index + 1).filter(
    (place) => !shown.has(place),
  );
  const label = `Committed: ${nameWrites(committed) || 'nothing'}${lost.length > 0 ? `. Lost: ${nameWrites(lost)}` : ''}`;
  return (
    <div class="row promised" role="img" aria-label={label}>
      <span>committed</span>
      {unanswered.map((place) => (
        <i
          key={place}
          class="cell"
          style={{ gridColumn: `${place - after + 1}` }}
          title="The leader failed before it could respond."
        >
          –
        </i>
      ))}
      {[...shown].map(([place, write]) => (
        <i
          key={place}
          class={lost.includes(write) ? 'cell lost' : 'cell'}
          style={{ gridColumn: `${place - after + 1}` }}
        >
          {write.label}
        </i>
      ))}
    </div>
  );
}

function Log({ view, after }: { readonly view: ServerView; readonly after: number }) {
  const { id, state, last, diskUpTo, committedUpTo, holes } = view;
  return useMemo(
    () => (
      <div class={`row ${state}`} role="img" aria-label={describeLog(view)}>
        <span>server {id}</span>
        {last !== undefined && last.place <= after && <small>← its log ends at {last.label}</small>}
        {cellsOf(view, after).map(({ write: { place, zxid, label }, state: stored }) => (
          <i
            key={place}
            class={`cell ${stored}`}
            style={{ gridColumn: `${place - after + 1}`, ...tint(zxid.epoch) }}
            title={`${label}: ${CELL_WORDS[stored]}, zxid ${formatZxid(zxid)}`}
          >
            {label}
          </i>
        ))}
      </div>
    ),
    [after, state, last, diskUpTo, committedUpTo, holes],
  );
}
