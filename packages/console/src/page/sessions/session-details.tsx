import { Inspector } from '@zkl/client-sdk/inspect';
import { count, hex, messageOf, plural } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { Empty } from '../ui/empty-state.tsx';
import { EntryLink } from '../ui/path-link.tsx';
import { clientLabel } from './client-label.ts';
import { SessionTable } from './session-table.tsx';

export function SessionDetails({ sessionId }: { readonly sessionId: bigint }) {
  const { value: page, error } = usePolled(
    (client, signal) => new Inspector(client).listSessions({ sessionIds: [sessionId], ephemeralsMax: 100, signal }),
    1_000,
    [],
  );
  const session = page?.sessions[0];
  const hidden = session === undefined ? 0 : session.ephemeralCount - session.ephemerals.length;
  return (
    <main class="page">
      <div class="head">
        <div>
          <h1>{session ? clientLabel(session) : `Session ${hex(sessionId)}`}</h1>
          <p class="lead">
            <a href={linkTo('sessions')}>← All sessions</a>
          </p>
        </div>
      </div>
      {error !== undefined && <p class="notice spaced">The session could not be read: {messageOf(error)}</p>}
      {page && !session && <Empty title="This session does not exist">It may have expired or been closed.</Empty>}
      {session && (
        <>
          <SessionTable sessions={[session]} />
          <section class="card session-owns">
            <h2>{plural(session.ephemeralCount, 'ephemeral znode')}</h2>
            <ul class="owned-paths">
              {session.ephemerals.toSorted().map((path) => (
                <li key={path}>
                  <EntryLink path={path} />
                </li>
              ))}
              {hidden > 0 && <li class="quiet">{count(hidden)} not shown</li>}
            </ul>
          </section>
        </>
      )}
    </main>
  );
}
