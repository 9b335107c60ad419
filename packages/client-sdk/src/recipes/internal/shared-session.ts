import type { Client } from '../../client/api/client.js';
import type { Session } from '../../client/api/session.js';
import { internalsOf, isPassing, openPatiently, retryPause } from './lasting.js';
import { untilAborted } from './until-aborted.js';

/** How long the shared session stays open after its last use, in milliseconds. */
const IDLE_MS = 60_000;
/** The same for a session that keeps the process alive, such as one that is still opening. */
const SHORT_IDLE_MS = 1_000;

/** Closes the idle sessions of a process that has nothing else to do, so that none expires. */
const idle = new Set<() => void>();
function closeIdle(): void {
  for (const close of idle) close();
}

/**
 * The session that all `withLock` and `runOnce` calls on one client share. It is opened for the
 * first call, and closed shortly after the last.
 */
class SharedSession {
  readonly #client: Pick<Client, 'session'>;
  readonly #endsWithConnection: boolean;
  #session: Promise<Session> | undefined;
  /** Stops the attempts to open the session, which would keep the process alive. */
  #opening: AbortController | undefined;
  #open: Session | undefined;
  #users = 0;
  #idle: ReturnType<typeof setTimeout> | undefined;

  constructor(client: Pick<Client, 'session'>, endsWithConnection: boolean) {
    this.#client = client;
    this.#endsWithConnection = endsWithConnection;
  }

  /** Registers a user of the session. Returns a function that unregisters it. */
  join(): () => void {
    this.#users += 1;
    this.#wake();
    return () => {
      this.#users -= 1;
      if (this.#users === 0) this.#rest();
    };
  }

  #rest(): void {
    const session = internalsOf(this.#open?.state === 'connected' ? this.#open : {});
    this.#idle = setTimeout(this.#close, session.setIdle ? IDLE_MS : SHORT_IDLE_MS);
    if (session.setIdle === undefined) return;
    session.setIdle(true);
    (this.#idle as { unref?: () => void }).unref?.();
    if (idle.add(this.#close).size === 1) globalThis.process?.on?.('beforeExit', closeIdle);
  }

  #wake(): void {
    clearTimeout(this.#idle);
    if (!idle.delete(this.#close)) return;
    internalsOf(this.#open ?? {}).setIdle?.(false);
    if (idle.size === 0) globalThis.process?.off?.('beforeExit', closeIdle);
  }

  /** Returns the current session, or opens a new one if it has ended. */
  async open(): Promise<Session> {
    const present = this.#session;
    const session = await present?.catch(() => undefined);
    if (session?.signal.aborted === false) return session;
    // If several callers find that the session has ended, only the first opens a new one.
    if (this.#session === present) {
      const { signal } = (this.#opening = new AbortController());
      this.#session = openPatiently(this.#client, { endsWithConnection: this.#endsWithConnection, signal });
    }
    return (this.#open = await this.#session!);
  }

  readonly #close = (): void => {
    this.#wake();
    const session = this.#session;
    this.#session = undefined;
    this.#opening?.abort();
    session?.then((open) => open.close()).catch(() => undefined);
  };
}

/** The shared sessions by client: index 0 without `endsWithConnection`, and index 1 with it. */
const sessions = [false, true].map(() => new WeakMap<Pick<Client, 'session'>, SharedSession>());

/** One call's use of the shared session. The call must `leave` when it has finished. */
export class SessionUse {
  readonly leave: () => void;
  readonly #client: Pick<Client, 'session'>;
  readonly #shared: SharedSession;
  #session: Session | undefined;

  constructor(client: Pick<Client, 'session'>, endsWithConnection: boolean) {
    const known = sessions[Number(endsWithConnection)]!;
    this.#client = client;
    this.#shared = known.get(client) ?? new SharedSession(client, endsWithConnection);
    known.set(client, this.#shared);
    this.leave = this.#shared.join();
  }

  /** Repeats `attempt` after a transient error, with a new session if the old one has ended. */
  async retry<T>(signal: AbortSignal, attempt: (session: Session) => Promise<T>): Promise<T> {
    const pauseAfter = retryPause(this.#client, signal);
    for (;;) {
      this.#session = undefined;
      const session = (this.#session = await untilAborted(this.#shared.open(), signal));
      try {
        return await attempt(session);
      } catch (error) {
        if (signal.aborted) throw error;
        if (session.signal.aborted) continue;
        if (!isPassing(error)) throw error;
        await pauseAfter(error);
      }
    }
  }

  /** Why the session makes no progress, or why it cannot be opened: see `limitOf`. */
  stalledBy(lateMs: number): unknown {
    return internalsOf(this.#session ?? this.#client).stalledBy?.(lateMs);
  }
}
