import { setTimeout as delay } from 'node:timers/promises';
import { isZklError, type Session } from '@zkl/client-sdk';
import { joinSignals, onAbort } from '@zkl/client-sdk/internal/signals';
import { deferredCloseOf } from '@zkl/client-sdk/internal/tools';
import { hexZxid } from '../base/format-zxid.ts';
import type { OptionSpec } from './command.ts';
import type { OptionValues } from './option-values.ts';
import { type Context, isOver } from './context.ts';
import { sessionTimeout } from './arguments/option-parsers.ts';

/** The `--session-timeout` option of commands that may open a session. */
export const sessionTimeoutOption = {
  flags: '--session-timeout <duration>',
  summary: 'session timeout, if a new session is opened (default: 10s)',
  parse: sessionTimeout,
} as const satisfies OptionSpec;

/**
 * Returns the process's session, opening one if necessary. An interactive shell reports a new one.
 */
export async function useSession(
  context: Context,
  options: OptionValues<[typeof sessionTimeoutOption]>,
): Promise<Session> {
  const { connection, output, shell, signal } = context;
  const before = connection.lastSession;
  const opening = connection.session(options.sessionTimeout);
  // Without a quorum, opening blocks until the timeout, so let Ctrl-C interrupt the wait. If the
  // session opens later anyway, it is closed with the connection.
  using interrupt = joinSignals([signal]);
  const interrupted = new Promise<never>((_, reject) =>
    onAbort(interrupt.signal, () => reject(signal.reason as Error)),
  );
  const session = await Promise.race([opening, interrupted]);
  if (shell?.isInteractive && session !== before) {
    const over = before && isOver(before) ? `session ${hexZxid(before.id)} is no longer valid; ` : '';
    const what = `${over}opened session ${hexZxid(session.id)}: its ephemeral znodes and locks are removed when this shell exits`;
    output.note(output.style.quiet(what));
  }
  return session;
}

/** The pause before another attempt, in milliseconds. Some errors are returned immediately. */
const RETRY_MS = 250;

/**
 * Waits for a lock or leadership, through outages of any length. If the session expires, it opens a
 * new one and calls `wait` again, which joins the end of the queue.
 *
 * @param onRetry - Called with the reason before each further attempt.
 */
export async function acrossSessions<T>(
  context: Context,
  options: OptionValues<[typeof sessionTimeoutOption]>,
  wait: (session: Session) => Promise<T>,
  onRetry: (reason: string) => void,
): Promise<T> {
  const { signal } = context;
  for (;;) {
    try {
      const session = await useSession(context, options);
      // The session of a shell may also have ephemeral znodes that its user relies on.
      if (!context.shell) deferredCloseOf(session)?.allow();
      return await wait(session);
    } catch (error) {
      if (signal.aborted || !isZklError(error) || !(error.retryable || error.code === 'SESSION_EXPIRED')) throw error;
      // The connection has reported that once, and each attempt fails at once.
      if (error.code !== 'CLUSTER_REPLACED') onRetry(error.message);
      await delay(RETRY_MS, undefined, { signal });
    }
  }
}

/**
 * Outside the shell, waits until Ctrl-C, because exiting would close the session and remove its
 * ephemeral znodes. In the shell it returns immediately, since the session stays open.
 *
 * @throws ZklError if the session expires first.
 */
export async function keepUntilInterrupted(context: Context, session: Session, what: string): Promise<void> {
  const { output, shell, signal } = context;
  if (shell) return;
  output.note(output.style.quiet(`${what} until Ctrl-C`));
  using either = joinSignals([signal, session.signal]);
  await aborted(either.signal);
  if (!signal.aborted) session.signal.throwIfAborted();
}

/** Resolves when a signal is aborted, and keeps the program alive until then. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const keepAlive = setInterval(() => undefined, 60_000);
    onAbort(signal, () => {
      clearInterval(keepAlive);
      resolve();
    });
  });
}
