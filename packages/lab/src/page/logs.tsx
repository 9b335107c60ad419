/** The logs, a row each, and above them what clients were promised. */
import { formatZxid } from '@zkl/consensus';
import { useMemo } from 'preact/hooks';
import type { Frame } from '../run/frame.js';
import { cellsOf, type ServerView } from '../run/server-view.js';
import { CELL_WORDS, describeLog, nameWrites } from '../run/phrases.js';
import { tint } from './geometry.js';

/** The newest places are shown. The stylesheet has the same number. */
const COLUMNS = 12;

export function Logs({ frame, hasClients = false }: { readonly frame: Frame; readonly hasClients?: boolean }) {
  const after = Math.max(COLUMNS, ...frame.servers.map(({ last }) => last?.place ?? 0)) - COLUMNS;
  const promised = useMemo(() => <Promised frame={frame} after={after} />, [frame.promised, frame.lost, after]);
  const hasDashes = frame.promised.some(({ place }) => place > frame.promised.length);
  return (
    <section class={frame.servers.length > 5 ? 'logs many' : 'logs'} aria-label="The logs">
      {hasClients && promised}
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
          <i class="cell kept">A</i> kept for ever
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

function Promised({ frame: { promised, lost }, after }: { readonly frame: Frame; readonly after: number }) {
  // Where a place was promised twice, the broken promise is shown.
  const shown = new Map(
    [...promised, ...lost]
      .filter(({ place }) => place > after && place <= after + COLUMNS)
      .map((write) => [write.place, write]),
  );
  const newest = Math.max(after, ...shown.keys());
  const unanswered = Array.from({ length: newest - after }, (_, index) => after + index + 1).filter(
    (place) => !shown.has(place),
  );
  const label = `Promised: ${nameWrites(promised) || 'nothing'}${lost.length > 0 ? `. Forgotten: ${nameWrites(lost)}` : ''}`;
  return (
    <div class="row promised" role="img" aria-label={label}>
      <span>promised</span>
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
  const { id, state, last, diskUpTo, keptUpTo, holes } = view;
  return useMemo(
    () => (
      <div class={`row ${state}`} role="img" aria-label={describeLog(view)}>
        <span>server {id}</span>
        {last !== undefined && last.place <= after && <small>← its list ends at {last.label}</small>}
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
    [after, state, last, diskUpTo, keptUpTo, holes],
  );
}
