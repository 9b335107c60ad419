import type { SessionInfo } from '@zkl/client-sdk/inspect';
import { ChevronDown, ChevronRight } from 'lucide';
import { useState } from 'preact/hooks';
import { isDisconnected } from '../../texts/is-session-disconnected.ts';
import { count, escapeControls, hex } from '../format.ts';
import { mayInCluster } from '../app-shell/connection.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { Icon } from '../ui/icon.tsx';
import { EntryLink } from '../ui/path-link.tsx';
import { TableHead } from '../ui/table-head.tsx';
import { clientLabel } from './client-label.ts';
import { EndSessionDialog } from './end-session.tsx';
import { groupSessions, isExpiring, type SessionGroup } from './group-sessions.ts';
import { SessionState } from './session-state.tsx';

const COLUMNS = ['Client', 'Caller', 'Address', 'Server', 'Session', 'Timeout', 'State', 'Ephemeral znodes'];

/** Has one row for each client, which expands if the client has several sessions. */
export function SessionTable({ sessions }: { readonly sessions: readonly SessionInfo[] }) {
  const [ending, setEnding] = useState<SessionInfo>();
  return (
    <section class="card session-table" tabindex={0} aria-label="Sessions">
      <table>
        <TableHead columns={[...COLUMNS, ...(mayInCluster('operate') ? ['Action'] : [])]} />
        <tbody>
          {groupSessions(sessions).map((group) => (
            <ClientRows key={group.key} sessions={group.sessions} onEnd={setEnding} />
          ))}
        </tbody>
      </table>
      {ending && <EndSessionDialog session={ending} onClose={() => setEnding(undefined)} />}
    </section>
  );
}

type Sessions = Pick<SessionGroup, 'sessions'>;
type OnEnd = (session: SessionInfo) => void;

const distinct = (values: readonly (string | number)[]): string => [...new Set(values)].join(', ');

function ClientRows({ sessions, onEnd }: Sessions & { readonly onEnd: OnEnd }) {
  const [isOpen, setOpen] = useState(false);
  const [first] = sessions;
  if (sessions.length === 1) return <SessionRow session={first} onEnd={onEnd} />;
  const { name, protocol } = first.client ?? {};
  const label = name ? clientLabel(first) : protocol === 'zookeeper' ? 'ZooKeeper clients' : 'Unnamed clients';
  return (
    <>
      <tr>
        <td class="session-client" title={label}>
          {label}
        </td>
        <OriginCells sessions={sessions} />
        <td>
          <button
            class="small"
            aria-expanded={isOpen}
            aria-label={`${sessions.length} sessions of ${label}`}
            onClick={() => setOpen(!isOpen)}
          >
            <Icon of={isOpen ? ChevronDown : ChevronRight} /> {sessions.length} sessions
          </button>
        </td>
        <StateCells sessions={sessions} />
        {mayInCluster('operate') && <td />}
      </tr>
      {isOpen &&
        sessions.map((session) => <SessionRow key={session.sessionId} session={session} onEnd={onEnd} isNested />)}
    </>
  );
}

function SessionRow({
  session,
  onEnd,
  isNested,
}: {
  readonly session: SessionInfo;
  readonly onEnd: OnEnd;
  readonly isNested?: boolean;
}) {
  const [id, label] = [hex(session.sessionId), clientLabel(session)];
  return (
    <tr class={isNested ? 'nested' : ''}>
      <td class="session-client">
        <a href={linkTo('sessions', `/${id}`)} title={label}>
          {label}
        </a>
      </td>
      <OriginCells sessions={[session]} />
      <td>
        <code>{id}</code>
      </td>
      <StateCells sessions={[session]} />
      {mayInCluster('operate') && (
        <td>
          <button class="small" aria-label={`End session of ${label}`} onClick={() => onEnd(session)}>
            End session
          </button>
        </td>
      )}
    </tr>
  );
}

function OriginCells({ sessions }: Sessions) {
  const [{ client }] = sessions;
  return (
    <>
      <td class="session-caller">{escapeControls(client?.caller || '–')}</td>
      <td>
        <code>{client?.address || '–'}</code>
      </td>
      <td>
        {distinct(sessions.map((session) => session.client?.serverId ?? '–'))}{' '}
        {sessions.some((session) => isDisconnected(session.client)) && <span class="tag">disconnected</span>}
      </td>
    </>
  );
}

function StateCells({ sessions }: Sessions) {
  const seconds = sessions.map(({ timeoutMs }) => timeoutMs / 1_000);
  const [shortest, longest] = [Math.min(...seconds), Math.max(...seconds)];
  const expiring = sessions.filter(isExpiring).length;
  const [path] = sessions.flatMap(({ ephemerals }) => ephemerals);
  const owned = sessions.reduce((sum, { ephemeralCount }) => sum + ephemeralCount, 0);
  return (
    <>
      <td>
        {shortest < longest && `${count(shortest)} to `}
        {count(longest)} s
      </td>
      <td>
        <SessionState session={sessions[0]} />{' '}
        {expiring > 0 && expiring < sessions.length && (
          <span class="tag">
            {expiring} of {sessions.length}
          </span>
        )}
      </td>
      <td class="session-paths">
        <div>
          {path === undefined ? count(owned) : <EntryLink path={path} />}
          {path !== undefined && owned > 1 && <span class="tag">+{count(owned - 1)}</span>}
        </div>
      </td>
    </>
  );
}
