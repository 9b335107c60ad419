import { SESSION_TIMEOUT_MS_MAX, type Reply } from '@zkl/wire';
import { MalformedReply } from '../../engine/cluster/unary-request.ts';
import { checkCallOptions } from '../../base/options/call-arguments.ts';
import type { Caller } from '../../engine/caller.ts';
import { badArguments, flag, integerOption } from '../../base/options/validate.ts';
import type { SessionOptions } from '../api/session.ts';
import { REPORTS_WAITS } from '../internals.ts';
import { SteadyClock } from './sleep-aware-clock.ts';
import { ZklSession } from './zkl-session.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';

const SECRET_BYTES = 32;
/** A server with a policy rounds session timeouts by up to this much. */
const ROUNDING_MS = 2;
/** How long a refusal waits for the close of its session, which otherwise expires. */
const CLOSE_MS = 1_000;

/**
 * Implements {@link Client.session}. The client generates the session's secret, and sends it only
 * to prove that it owns the session. The cluster stores only its hash.
 */
export async function openSession(
  opener: Caller,
  options: SessionOptions,
  onEnd: (session: ZklSession) => void,
): Promise<ZklSession> {
  checkCallOptions('session', options, ['endsWithConnection']);
  const endsWithConnection = flag('endsWithConnection', options.endsWithConnection, false);
  const { sessionTimeoutMs, hasSessionTimeout } = opener.clusterAccess.options;
  const timeoutMs = integerOption('timeoutMs', options.timeoutMs, 1, SESSION_TIMEOUT_MS_MAX, sessionTimeoutMs);
  const secret = globalThis.crypto.getRandomValues(new Uint8Array(SECRET_BYTES));
  const secretHash = new Uint8Array(await globalThis.crypto.subtle.digest('SHA-256', secret));
  // Measure from before the first attempt, which may be the one that gets applied.
  const clock = new SteadyClock();
  const sentAtMs = clock.nowMs();
  const command = { kind: 'sessionOpen', timeoutMs, secretHash } as const;
  const opened = await opener.write(command, undefined, SECRET_BYTES, toOpened, {
    ...IGNORED_BY_HANDOVERS,
    signal: options.signal,
  });
  const session = new ZklSession(opener.clusterAccess, {
    id: opened.session,
    secret,
    timeoutMs: opened.timeoutMs,
    clock,
    sentAtMs,
    endsWithConnection,
    reportsWaits: REPORTS_WAITS in options,
    onEnd: () => onEnd(session),
  });
  const { streaming } = opener.clusterAccess;
  session.streams = streaming && new streaming.ClientStreams(session, opener);
  // Without a timeout of the application, nothing relies on the default.
  const isChosen = hasSessionTimeout || options.timeoutMs !== undefined;
  if (!isChosen || Math.abs(opened.timeoutMs - timeoutMs) <= ROUNDING_MS) return session;
  await session.close({ ...IGNORED_BY_HANDOVERS, timeoutMs: CLOSE_MS });
  throw badArguments(
    `The cluster does not grant a session timeout of ${timeoutMs} ms`,
    opened.timeoutMs < timeoutMs
      ? `Ask for at most ${opened.timeoutMs} ms, or raise timing.maxSessionTimeoutMs on the servers`
      : `Ask for at least ${opened.timeoutMs} ms, or lower timing.minSessionTimeoutMs on the servers`,
  );
}

function toOpened(reply: Reply): Extract<Reply, { kind: 'sessionOpened' }> {
  if (reply.kind !== 'sessionOpened')
    throw new MalformedReply('The reply does not match the request to open a session');
  return reply;
}
