import { SESSION_TIMEOUT_MS_MAX } from '@zkl/wire';
import { flag, integerOption } from '../../../base/options/validate.ts';
import { INTERNALS, REPORTS_WAITS, type Internals } from '../../../client/internals.ts';
import { HAS_ASYNC_CONTEXT } from '../../../engine/work/async-task-context.ts';
import type { Client } from '../../../client/api/client.ts';
import type { Session, SessionOptions } from '../../../client/api/session.ts';
import { deferredCloseOf, diagnosticsOf, drainOf, internalsOf } from '../internals-of.ts';
import { isTransient, openSessionWithRetry, createRetryDelay } from '../retry.ts';
import type { SessionHolding } from '../ownership/holding.ts';
import { sendNow, sessionsWithFailedRelease } from '../ownership/own-znode.ts';
import { untilAborted } from '../until-aborted.ts';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import { dispose } from '../../../base/signals/join-signals.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';

/** How long the shared session stays open after its last use, in milliseconds. */
const IDLE_MS = 60_000;
/** The same for a session that keeps the process alive, such as one that is still opening. */
const SHORT_IDLE_MS = 1_000;
/** How long a silent server can delay the exit of a process. The session then expires. */
const CLOSE_MS = 500;

/** Closes the idle sessions of a process that has nothing else to do, so that none expires. */
const idle = new Set<() => void>();
function closeIdle(): void {
  for (const close of idle) close();
}

/**
 * The session that the calls of `withLock`, `withPermit` and `runOnce` share if they have the same
 * client and session options. It is opened for the first call, and closed a minute after the last.
 */
class SharedSession {
  readonly #client: Pick<Client, 'session'>;
  readonly #options: SessionOptions;
  readonly #onUnused: () => void;
  #session: Promise<Session> | undefined;
  /** Stops the attempts to open the session, which would keep the process alive. */
  #opening: AbortController | undefined;
  /**
   * The calls that wait while the session opens. That lasts as long as an outage, during which its
   * promise would keep every call that has timed out in memory.
   */
  #waiting: Set<() => void> | undefined;
  #open: Session | undefined;
  #users = 0;
  /** The calls of `open` that have not settled. A later call must not overtake them. */
  #openers = 0;
  #idle: ReturnType<typeof setTimeout> | undefined;

  constructor(client: Pick<Client, 'session'>, options: SessionOptions, onUnused: () => void) {
    this.#client = client;
    this.#options = options;
    this.#onUnused = onUnused;
  }

  /** The session, if it is open and no earlier call still waits for it. */
  get current(): Session | undefined {
    return this.#openers === 0 && this.#open?.signal.aborted === false ? this.#open : undefined;
  }

  beginOpening(): Disposable {
    this.#openers += 1;
    return { [dispose]: () => void (this.#openers -= 1) };
  }

  /** Registers a user of the session. Returns a function that unregisters it. */
  join(): () => void {
    this.#users += 1;
    if (this.#users === 1) this.#wake();
    // After an outage or a pause of the process, the session could expire under its next lock.
    const open = this.#users === 1 ? this.#open : undefined;
    if (open !== undefined && open.remainingMs < open.timeoutMs / 2) this.#close();
    return this.#leave;
  }

  readonly #leave = (): void => {
    if (!diagnosticsOf(this.#client).assert(this.#users > 0, 'each user leaves a shared session once')) return;
    this.#users -= 1;
    if (this.#users === 0) this.#becomeIdle();
  };

  #becomeIdle(): void {
    if (this.#session === undefined) return this.#onUnused();
    const session = this.#open && internalsOf(this.#open).session;
    session?.setIdle(true);
    const mayHoldLock = this.#open !== undefined && sessionsWithFailedRelease.has(this.#open);
    this.#idle = backgroundTimeout(this.#close, session && !mayHoldLock ? IDLE_MS : SHORT_IDLE_MS);
    // Browsers and simulated processes have neither such timers nor this event.
    if ((this.#idle as { hasRef?: () => boolean }).hasRef?.() !== false) return;
    if (idle.add(this.#close).size === 1) globalThis.process?.on('beforeExit', closeIdle);
  }

  #wake(): void {
    clearTimeout(this.#idle);
    if (this.#open !== undefined) internalsOf(this.#open).session?.setIdle(false);
    if (idle.delete(this.#close) && idle.size === 0) globalThis.process?.off('beforeExit', closeIdle);
  }

  /** Returns the current session, or opens a new one if it has ended. */
  async open(callSignal: AbortSignal): Promise<Session> {
    const present = this.#session;
    if (this.#waiting !== undefined) await waitIn(this.#waiting, callSignal);
    const session = await present?.catch(() => undefined);
    if (session?.signal.aborted === false) return session;
    // The caller has given up meanwhile, and nobody would close a new session.
    if (this.#users === 0) throw new Error('The session is no longer needed');
    // If several callers find that the session has ended, only the first opens a new one.
    if (this.#session === present || this.#session === undefined) {
      const { signal } = (this.#opening = new AbortController());
      this.#session = openSessionWithRetry(this.#client, { ...this.#options, signal }, 'CLUSTER_REPLACED').then(
        (session) => {
          deferredCloseOf(session)?.allow();
          if (signal.aborted) return session;
          this.#open = session;
          onAbort(session.signal, () => this.#open === session && this.#close());
          return session;
        },
      );
      const waiting = (this.#waiting = new Set<() => void>());
      const onSettled = (): void => {
        if (this.#waiting === waiting) this.#waiting = undefined;
        for (const wake of waiting) wake();
      };
      this.#session.then(onSettled, onSettled);
    }
    return this.#session;
  }

  readonly #close = (): void => {
    this.#wake();
    const session = this.#session;
    this.#session = this.#open = this.#waiting = undefined;
    this.#opening?.abort();
    if (this.#users === 0) this.#onUnused();
    session?.then((open) => open.close({ ...IGNORED_BY_HANDOVERS, timeoutMs: CLOSE_MS })).catch(() => undefined);
  };
}

function waitIn(waiting: Set<() => void>, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  waiting.add(resolve);
  return untilAborted(promise, signal).finally(() => waiting.delete(resolve));
}

/** The options of a recipe that select its session. */
export interface SharedSessionOptions {
  readonly sessionTimeoutMs?: number | undefined;
  readonly endsWithConnection?: boolean | undefined;
}

const sessions = new WeakMap<Pick<Client, 'session'>, Map<number, SharedSession>>();

function sharedSessionOf(client: Pick<Client, 'session'>, options: SharedSessionOptions): SharedSession {
  const endsWithConnection = flag('endsWithConnection', options.endsWithConnection, false);
  const timeoutMs =
    integerOption('sessionTimeoutMs', options.sessionTimeoutMs, 1, SESSION_TIMEOUT_MS_MAX, 0) || undefined;
  const known = sessions.get(client) ?? new Map<number, SharedSession>();
  const key = 2 * (timeoutMs ?? 0) + Number(endsWithConnection);
  if (!known.has(key)) {
    const sessionOptions = { timeoutMs, endsWithConnection, ...(HAS_ASYNC_CONTEXT && { [REPORTS_WAITS]: true }) };
    known.set(key, new SharedSession(client, sessionOptions, () => known.delete(key)));
    sessions.set(client, known);
  }
  return known.get(key)!;
}

/**
 * Gives the function of a new holder its whole session timeout. Throws, and releases the lock, if
 * the signal is aborted or the session ends meanwhile. Undefined if there is nothing to wait for.
 */
export function refreshFor(held: SessionHolding, session: Session, signal: AbortSignal): Promise<void> | undefined {
  const refreshing = internalsOf(session).session?.refresh();
  if (refreshing === undefined) return undefined;
  return untilAborted(refreshing, signal)
    .then(() => session.signal.throwIfAborted())
    .catch((error: unknown) => {
      sendNow(session, held.releaseAtOnce());
      throw error;
    });
}

/** One call's use of the shared session. The call must `leave` when it has finished. */
export class SessionUse {
  readonly leave: () => void;
  readonly #client: Pick<Client, 'session'>;
  readonly #shared: SharedSession;
  #session: Session | undefined;

  constructor(client: Pick<Client, 'session'>, options: SharedSessionOptions = {}) {
    this.#client = client;
    this.#shared = sharedSessionOf(client, options);
    this.leave = this.#shared.join();
  }

  /** For `waitLimitOf`, which reports why the session makes no progress or cannot be opened. */
  get [INTERNALS](): Internals {
    const { release, drain, diagnostics } = internalsOf(this.#client);
    return {
      release,
      drain,
      diagnostics,
      stalledBy: (lateMs) => internalsOf(this.#session ?? this.#client).stalledBy(lateMs),
    };
  }

  /** The session of the latest attempt. */
  get session(): Session | undefined {
    return this.#session;
  }

  /** Repeats `attempt` after a transient error, with a new session if the old one has ended. */
  async retry<T>(signal: AbortSignal, attempt: (session: Session) => Promise<T>): Promise<T> {
    let pauseAfter: ReturnType<typeof createRetryDelay> | undefined;
    for (;;) {
      signal.throwIfAborted();
      this.#session = undefined;
      let session = this.#shared.current;
      if (session === undefined) {
        // It counts until the step in which its attempt starts, so that no later call overtakes it.
        using _ = this.#shared.beginOpening();
        session = await this.#open(signal);
      }
      signal.throwIfAborted();
      this.#session = session;
      // The heartbeat travels beside the request for the lock, so `refreshFor` rarely has to wait.
      void internalsOf(session).session?.refresh();
      try {
        return await attempt(session);
      } catch (error) {
        if (signal.aborted) throw error;
        if (session.signal.aborted) continue;
        if (!isTransient(error)) throw error;
        pauseAfter ??= createRetryDelay(this.#client, signal);
        await pauseAfter(error);
      }
    }
  }

  async #open(signal: AbortSignal): Promise<Session> {
    try {
      return await untilAborted(this.#shared.open(signal), signal);
    } catch (error) {
      // A function that takes one lock after another must not wait out the timeout for each.
      const drain = drainOf(this.#client);
      if (drain.isOverdue && isTransient(error)) drain.refuseLocks();
      throw error;
    }
  }
}
