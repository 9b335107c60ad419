import type { LockEntry, LockInfo, LockMode, SessionInfo } from '@zkl/client-sdk/inspect';
import { BookOpen, Crown, LayoutGrid, Lock, Ticket, TriangleAlert, type IconNode } from 'lucide';
import type { ComponentChild } from 'preact';
import { useState } from 'preact/hooks';
import { conflictNote } from '../../texts/lock-conflict-note.ts';
import { describeBacklog } from '../../texts/semaphore-backlog.ts';
import { count, duration, escapeControls, hex, plural } from '../format.ts';
import { may, mayInCluster } from '../app-shell/connection.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { clientLabel } from '../sessions/client-label.ts';
import { SessionState } from '../sessions/session-state.tsx';
import { Icon } from '../ui/icon.tsx';
import { PathLink } from '../ui/path-link.tsx';
import { describeData } from './describe-holder-data.ts';
import type { GroupRow, LockRow } from './read-locks.ts';

const SHOWN_MAX = 3;
const OWNERS_SHOWN_MAX = 6;

const KINDS: Readonly<Record<LockMode, readonly [IconNode, string]>> = {
  exclusive: [Lock, 'lock'],
  read: [BookOpen, 'read-write lock'],
  write: [Lock, 'read-write lock'],
  permit: [Ticket, 'semaphore'],
};

/** What the page passes to every row. */
interface SharedProps {
  /** The time on the servers' clock. */
  readonly nowMs: number;
  /** Undefined while sessions cannot be ended. */
  readonly onEnd: ((session: SessionInfo) => void) | undefined;
  readonly onCancel: ((holder: LockEntry) => void) | undefined;
}

function kindOf({ holders, waiters, isElection }: LockInfo): readonly [IconNode, string] {
  return isElection ? [Crown, 'leader election'] : KINDS[(holders[0] ?? waiters[0])?.mode ?? 'exclusive'];
}

/** A semaphore queues one entry for all calls of a session, and a new one after each turn. */
export const hasWaitingSessions = ({ waiters }: LockInfo): boolean => waiters[0]?.mode === 'permit';

interface Worker {
  readonly entry: LockEntry;
  owned: number;
  awaited: number;
}

function workersOf(rows: readonly LockRow[]): Worker[] {
  const workers = new Map<bigint, Worker>();
  const workerOf = (entry: LockEntry): Worker => {
    const worker = workers.get(entry.sessionId) ?? { entry, owned: 0, awaited: 0 };
    workers.set(entry.sessionId, worker);
    return worker;
  };
  for (const { lock } of rows) {
    for (const entry of lock.holders) workerOf(entry).owned += 1;
    for (const entry of lock.waiters) workerOf(entry).awaited += 1;
  }
  return [...workers.values()];
}

function StuckHandover({ locks, nowMs }: { readonly locks: readonly LockInfo[]; readonly nowMs: number }) {
  const sinceMs = Math.min(...locks.map(({ waiters }) => waiters[0]?.createdAtMs ?? nowMs));
  const holders = locks.flatMap((lock) => lock.holders);
  const owners = new Set(holders.map(({ sessionId }) => sessionId)).size;
  return (
    <p class="handover warn">
      <Icon of={TriangleAlert} /> <b>Handover stuck for {duration(nowMs - sinceMs)}.</b>{' '}
      {owners === 1 ? <ClientName entry={holders[0]!} /> : plural(owners, 'worker')} did not release{' '}
      {plural(locks.length, 'partition')}. A handler must return when its signal is aborted.
    </p>
  );
}

/** The partitions of a group, as the number that each worker owns. A button lists its `rows`. */
export function GroupItem({ group, rows, partitions, ...shared }: GroupRow & SharedProps) {
  const [isOpen, setOpen] = useState(false);
  const workers = workersOf(partitions);
  const stuck = partitions.flatMap(({ lock, problem }) => (problem === 'stuck' ? lock : []));
  const moving = partitions.filter(({ lock }) => lock.waiterCount > 0).length;
  return (
    <>
      <li class={`lock ${stuck.length > 0 ? 'stuck' : ''}`}>
        <div class="lock-name">
          <Icon of={LayoutGrid} />
          <PathLink path={group} />
          <small>
            {plural(partitions.length, 'partition')} · {plural(workers.length, 'worker')}
            {moving > 0 && ` · ${count(moving)} changing owner`}
          </small>
        </div>
        <ul class="owners" aria-label="Workers">
          {workers.slice(0, OWNERS_SHOWN_MAX).map(({ entry, owned, awaited }) => (
            <li key={entry.path}>
              <ClientName entry={entry} />{' '}
              <small>
                owns {count(owned)}
                {awaited > 0 && `, waits for ${count(awaited)}`}
              </small>
            </li>
          ))}
          {workers.length > OWNERS_SHOWN_MAX && <li class="quiet">{count(workers.length - OWNERS_SHOWN_MAX)} more</li>}
        </ul>
        <div>
          {stuck.length > 0 && <StuckHandover locks={stuck} nowMs={shared.nowMs} />}
          <button class="small" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? 'Hide' : 'Show'} partitions
          </button>
        </div>
      </li>
      {isOpen && rows.map((row) => <LockItem key={row.lock.path} {...row} {...shared} />)}
    </>
  );
}

export function LockItem({ lock, group, problem, waitsFor, nowMs, onEnd, onCancel }: LockRow & SharedProps) {
  const { path, holders, waiters, holderCount, waiterCount } = lock;
  const [icon, kind] = group === undefined ? kindOf(lock) : [LayoutGrid, 'partition'];
  const waiting = hasWaitingSessions(lock)
    ? `${plural(waiterCount, 'waiting session')} with any number of calls`
    : plural(waiterCount, 'waiter');
  return (
    <li class={`lock ${problem ?? ''}`}>
      <div class="lock-name">
        <Icon of={icon} />
        <PathLink path={path} />
        {waitsFor === undefined ? (
          <small>
            {kind}
            {problem === 'stuck' && <span class="warn"> · handover stuck</span>}
            {waiterCount > 0 && ` · ${describeBacklog(lock) ?? waiting}`}
          </small>
        ) : (
          <small class="bad">
            <Icon of={TriangleAlert} /> Deadlock? Its holder waits for <b>{escapeControls(waitsFor)}</b>
          </small>
        )}
      </div>
      <ul class="holders" aria-label="Holders">
        {holderCount === 0 && <li class="quiet">No permit is held</li>}
        <Entries entries={holders} total={holderCount}>
          {(entry) => (
            <Holder
              key={entry.path}
              entry={entry}
              nowMs={nowMs}
              onEnd={onEnd}
              onCancel={group === undefined && mayCancel(lock, entry) ? onCancel : undefined}
            />
          )}
        </Entries>
      </ul>
      <ol class="waiters" aria-label="Waiters">
        <Entries entries={waiters} total={waiterCount}>
          {(entry) => (
            <li key={entry.path}>
              <ClientName entry={entry} />
              <small>
                {(entry.mode === 'read' || entry.mode === 'write') && `${entry.mode} · `}
                waiting {duration(nowMs - entry.createdAtMs)}
                {entry.mode === 'permit' && ' for its next turn'}
                <EntryData entry={entry} />
              </small>
              <EntryState entry={entry} />
            </li>
          )}
        </Entries>
      </ol>
      {lock.conflictingKinds && (
        <p class="lock-conflict bad">
          <Icon of={TriangleAlert} /> {conflictNote(lock)}
        </p>
      )}
    </li>
  );
}

interface EntriesProps {
  /** The first holders or waiters, as far as the server lists them. */
  readonly entries: readonly LockEntry[];
  readonly total: number;
  readonly children: (entry: LockEntry) => ComponentChild;
}

/** The first few entries, and a button that shows the others. */
function Entries({ entries, total, children }: EntriesProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      {(isOpen ? entries : entries.slice(0, SHOWN_MAX)).map(children)}
      {total > SHOWN_MAX && (
        <li class="more">
          {isOpen && total > entries.length && (
            <span>
              {count(total - entries.length)} more: see <code>zkl locks --entries 250</code>
            </span>
          )}
          <button class="small" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? 'Show fewer' : `${count(total - SHOWN_MAX)} more`}
          </button>
        </li>
      )}
    </>
  );
}

function EntryState({ entry: { session } }: { readonly entry: LockEntry }) {
  return session && (session.silent || session.ending || session.isLease) ? <SessionState session={session} /> : null;
}

function EntryData({ entry }: { readonly entry: LockEntry }) {
  const { text, title } = describeData(entry);
  if (text === '') return null;
  return (
    <span class="entry-data" title={title}>
      {' · '}
      {text}
    </span>
  );
}

/** Without the right `observe`, a caller learns only the session id. */
function ClientName({ entry: { session, sessionId } }: { readonly entry: LockEntry }) {
  if (sessionId === 0n) return <code>redlock</code>;
  if (session === undefined) return <code>session {hex(sessionId)}</code>;
  const label = clientLabel(session);
  return (
    <a href={linkTo('sessions', `/${hex(sessionId)}`)} title={label}>
      {label}
    </a>
  );
}

/** False for the holders that are known to ignore the request. */
function mayCancel({ path, isElection }: LockInfo, { mode, session, sessionId }: LockEntry): boolean {
  if (isElection || mode === 'permit' || sessionId === 0n) return false;
  return session?.isLease !== true && session?.client?.protocol !== 'zookeeper' && may('write', path);
}

function Holder({ entry, nowMs, onEnd, onCancel }: SharedProps & { readonly entry: LockEntry }) {
  const { session, token, createdAtMs } = entry;
  return (
    <li class="holder">
      <div>
        <ClientName entry={entry} />
        <small class="holder-caller">{escapeControls(session?.client?.caller ?? '')}</small>
        <EntryState entry={entry} />
      </div>
      <small>
        fencing token {String(token)} · requested {duration(nowMs - createdAtMs)} ago
        <EntryData entry={entry} />
      </small>
      <span class="holder-actions">
        {onCancel && (
          <button class="small" aria-label={`Cancel holder with token ${token}`} onClick={() => onCancel(entry)}>
            Cancel holder
          </button>
        )}
        {session && onEnd && mayInCluster('operate') && (
          <button class="small" aria-label={`End session of ${clientLabel(session)}`} onClick={() => onEnd(session)}>
            End session
          </button>
        )}
      </span>
    </li>
  );
}
