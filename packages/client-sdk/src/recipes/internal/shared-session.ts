import type { Client } from '../../client/api/client.js';
import type { Session } from '../../client/api/session.js';
import { internalsOf, isPassing, openPatiently, retryPause } from './lasting.js';
import { untilAborted } from './until-aborted.js';

/**
 * How long the shared session stays open after its last use, in milliseconds. The process cannot
 * exit during this time.
 */
const IDLE_MS = 1_000;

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
  #users = 0;
  #idle: ReturnType<typeof setTimeout> | undefined;

  constructor(client: Pick<Client, 'session'>, endsWithConnection: boolean) {
    this.#client = client;
    this.#endsWithConnection = endsWithConnection;
  }

  /** Registers a user of the session. Returns a function that unregisters it. */
  join(): () => void {
    this.#users += 1;
    clearTimeout(this.#idle);
    return () => {
      this.#users -= 1;
      if (this.#users === 0) this.#idle = setTimeout(() => this.#close(), IDLE_MS);
    };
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
    return this.#session!;
  }

  #close(): void {
    const session = this.#session;
    this.#session = undefined;
    this.#opening?.abort();
    session?.then((open) => open.close()).catch(() => undefined);
  }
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
