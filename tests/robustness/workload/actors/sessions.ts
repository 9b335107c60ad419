import { setTimeout as delay } from 'node:timers/promises';
import type { Client, Session } from '@zkl/client-sdk';
import { pause, tolerating, type Actor, type ActorContext } from '../actor.ts';
import { Caller, zxidNumber } from '../caller.ts';
import { nowUs } from '../../history/history-recorder.ts';

/**
 * The session timeouts to choose from, so that some sessions expire during a fault and others
 * survive.
 */
const SESSION_TIMEOUTS_MS = [2_000, 4_000, 8_000] as const;

/** A session whose state changes and calls are recorded in the history. */
export interface RecordedSession {
  readonly session: Session;
  readonly caller: Caller;
  /** Closes the session, and records that in the history. */
  close(): Promise<void>;
}

let opened = 0;

/** Returns the path of the ephemeral znode that marks a session as alive. */
function markerOf({ root }: ActorContext, session: Session): string {
  return `${root}/sessions/e-${zxidNumber(session.id)}`;
}

/** Opens a recorded session. Returns undefined if the cluster could not be reached. */
export async function openSession(
  context: ActorContext,
  name: string,
  client: Client,
): Promise<RecordedSession | undefined> {
  const { recorder, timeoutMs } = context;
  const start = nowUs();
  const session = await tolerating(() => client.session({ timeoutMs: context.random.pick(SESSION_TIMEOUTS_MS) }));
  if (session === undefined) return undefined;
  const id = zxidNumber(session.id);
  const who = `${name}/s${opened++}`;
  recorder.record({ kind: 'sessionOpen', client: who, start, end: nowUs(), zxid: id });
  const recordEnd = (event: 'expired' | 'closed'): void =>
    recorder.record({ kind: 'session', client: who, session: id, at: nowUs(), event });
  recorder.record({
    kind: 'session',
    client: who,
    session: id,
    at: nowUs(),
    event: 'opened',
    timeoutMs: session.timeoutMs,
  });
  session.onState((state) => {
    recorder.record({ kind: 'session', client: who, session: id, at: nowUs(), event: 'state', state });
    if (state === 'expired') recordEnd('expired');
  });
  const caller = new Caller(who, session, recorder, { timeoutMs, session: session.id });
  // The deletion of this ephemeral znode shows watchers the zxid at which the session ended.
  await caller.create(markerOf(context, session), { mode: 'ephemeral' });
  const close = async (): Promise<void> => {
    if (session.state === 'expired') return session.close({ timeoutMs });
    recordEnd('closed');
    const start = nowUs();
    await session.close({ timeoutMs });
    // Record no end time, because `close` does not report whether the request reached the cluster.
    recorder.record({ kind: 'sessionClose', client: who, session: id, start });
  };
  return { session, caller, close };
}

/**
 * Opens sessions with ephemeral znodes, which must exist exactly as long as their session. Some
 * sessions are closed, and others expire because of faults.
 */
export const sessions: Actor = async (context, caller, client) => {
  const { random, signal, root } = context;
  while (!signal.aborted) {
    const opened = await openSession(context, caller.name, client);
    if (opened === undefined) {
      await pause(context);
      continue;
    }
    const { session } = opened;
    const path = markerOf(context, session);
    await opened.caller.create(`${root}/sessions/q-`, { mode: 'ephemeral', sequential: true });
    const endMs = performance.now() + random.below(6_000);
    while (!signal.aborted && session.state !== 'expired' && performance.now() < endMs) {
      await opened.caller.set(path);
      // Read the ephemeral znode from outside the session too.
      await caller.get(path);
      await delay(random.below(200), undefined, { signal }).catch(() => undefined);
    }
    await opened.close();
  }
};
