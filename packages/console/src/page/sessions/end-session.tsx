import { Inspector, type SessionInfo } from '@zkl/client-sdk/inspect';
import { count, duration, escapeControls, hex, messageOf, plural } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { leadership } from '../app-shell/cluster-state.ts';
import { client } from '../app-shell/connection.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { reportFailure } from '../ui/action-failures.tsx';
import { clientLabel } from './client-label.ts';

const PATHS_SHOWN_MAX = 8;

/**
 * Resolves when the leader has accepted the request. The call continues in the background until
 * the session is gone, because a new leader must receive the request again.
 */
function endSession({ sessionId }: SessionInfo): Promise<unknown> {
  return new Promise((resolve, reject) => {
    let isAccepted = false;
    const onProgress = (): void => resolve((isAccepted = true));
    new Inspector(client.value)
      .endSession(sessionId, { onProgress, timeoutMs: 30_000 })
      .then(resolve, (error: Error) =>
        isAccepted ? reportFailure(`Session ${hex(sessionId)} may not have ended: ${messageOf(error)}`) : reject(error),
      );
  });
}

export function EndSessionDialog(props: { readonly session: SessionInfo; readonly onClose: () => void }) {
  const { sessionId } = props.session;
  // The lists do not have all paths that the session owns.
  const { value: page } = usePolled(
    (current, signal) =>
      new Inspector(current).listSessions({ sessionIds: [sessionId], ephemeralsMax: PATHS_SHOWN_MAX, signal }),
    2_000,
    [sessionId],
  );
  const session = page?.sessions[0] ?? props.session;
  const hasEnded = page?.sessions.length === 0;
  const isLeaderless = leadership.value?.leaderId === 0;
  return (
    <ConfirmDialog
      title={`End the session of ${clientLabel(session)}`}
      verb="End session"
      command={`zkl sessions end ${hex(sessionId)}`}
      dismissal={hasEnded ? 'Close' : undefined}
      isDanger
      isDisabled={hasEnded || isLeaderless}
      onConfirm={() => endSession(session)}
      onClose={props.onClose}
    >
      {hasEnded ? <p role="status">This session has ended meanwhile.</p> : <Effects session={session} />}
      {isLeaderless && <p class="bad">No session can be ended while there is no leader.</p>}
    </ConfirmDialog>
  );
}

function Effects({ session }: { readonly session: SessionInfo }) {
  const { timeoutMs, ephemerals, ephemeralCount } = session;
  const isZooKeeper = session.client?.protocol === 'zookeeper';
  return (
    <>
      <p>
        The leader rejects its heartbeats, so it expires within {duration(timeoutMs + 999)}.{' '}
        {isZooKeeper
          ? 'The client is disconnected before its locks are released.'
          : 'A zkl client has aborted the signals of its locks by then, even if it is cut off from the cluster.'}
      </p>
      <p class="notice spaced">
        This does not stop the process.{' '}
        {isZooKeeper
          ? 'Curator and kazoo do not stop the code that holds a lock.'
          : 'A holder that ignores its signal keeps working.'}{' '}
        Stop the process, or check fencing tokens wherever it writes.
      </p>
      {ephemeralCount > 0 && (
        <>
          <p>This deletes {plural(ephemeralCount, 'ephemeral znode')}:</p>
          <ul class="owned-paths">
            {ephemerals.map((path) => (
              <li key={path}>
                <code>{escapeControls(path)}</code>
              </li>
            ))}
            {ephemeralCount > ephemerals.length && <li>{count(ephemeralCount - ephemerals.length)} not shown</li>}
          </ul>
        </>
      )}
    </>
  );
}
