import { Inspector, type SessionPage } from '@zkl/client-sdk/inspect';
import { isZklError, type Client } from '@zkl/client-sdk/web';
import { useEffect, useMemo } from 'preact/hooks';
import { messageOf, plural } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { route } from '../app-shell/router.ts';
import { useKeptState } from '../app-shell/use-kept-state.ts';
import { Empty } from '../ui/empty-state.tsx';
import { Pager, usePaging } from '../ui/pager.tsx';
import { SearchField } from '../ui/search-field.tsx';
import { MATCHES_MAX, parseSessionId, searchSessions } from './search-sessions.ts';
import { SessionDetails } from './session-details.tsx';
import { SessionTable } from './session-table.tsx';

/** The server's maximum, because only the sessions of one page can be grouped by client. */
const PAGE_SIZE = 500;
/** A search reads all sessions, so this limits a page to 1,000 of them per second on average. */
const SEARCH_PAUSE_MS_PER_SESSION = 1;

export function SessionsPage() {
  const sessionId = parseSessionId(route.value.path.slice(1));
  return sessionId === undefined ? <SessionList /> : <SessionDetails key={sessionId} sessionId={sessionId} />;
}

function SessionList() {
  const [text, setText] = useKeptState('search', '');
  const paging = usePaging<string>(text);
  const search = useMemo<{ ids?: bigint[]; atMs: number; total: number }>(() => ({ atMs: 0, total: 0 }), [text]);
  const read = async (client: Client, signal: AbortSignal): Promise<SessionPage> => {
    const inspector = new Inspector(client);
    if (text !== '' && performance.now() - search.atMs >= search.total * SEARCH_PAUSE_MS_PER_SESSION) {
      search.ids = await searchSessions(inspector, text, signal);
      search.atMs = performance.now();
    }
    const which = search.ids ? { sessionIds: search.ids } : { cursor: paging.cursor };
    const result = await inspector.listSessions({ ...which, pageSize: PAGE_SIZE, ephemeralsMax: 1, signal });
    search.total = result.total;
    return result;
  };
  const { value: page, error } = usePolled(read, 1_000, [text, paging.cursor]);
  // A cursor is valid on one server only, and a proxy may have switched to another.
  useEffect(() => {
    if (paging.cursor !== undefined && isZklError(error, 'BAD_ARGUMENTS')) paging.restart();
  }, [error]);
  return (
    <main class="page">
      <div class="head">
        <div>
          <h1>{page?.total ? `${plural(page.total, 'session')}.` : 'Sessions'}</h1>
          <p class="lead">When a session ends, its ephemeral znodes are deleted and its locks are released.</p>
        </div>
        <SearchField label="Search client, caller or address" initial={text} onSearch={setText} />
      </div>
      {error !== undefined && <p class="notice spaced">The sessions could not be read: {messageOf(error)}</p>}
      {page && page.sessions.length > 0 && <SessionTable sessions={page.sessions} />}
      {page?.sessions.length === 0 && (
        <div class="card">
          {page.total > 0 ? (
            <Empty title={text === '' ? 'No session is on this page' : 'No session matches'} />
          ) : (
            <Empty title="No session is open">Clients open one for locks, leader elections and ephemeral znodes.</Empty>
          )}
        </div>
      )}
      <Pager paging={paging} next={page?.next} />
      {(page?.next ?? paging.cursor) !== undefined && (
        <p class="footnote">A client may have more sessions on other pages. The search covers all pages.</p>
      )}
      {search.ids?.length === MATCHES_MAX && <p class="footnote">These are the first {MATCHES_MAX} matches.</p>}
    </main>
  );
}
