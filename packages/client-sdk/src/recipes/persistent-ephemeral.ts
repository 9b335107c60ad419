/**
 * An ephemeral znode that is created again, with another session, when its session has expired. So
 * it exists for as long as its process lives.
 *
 * Guarantees: it exists, except for the time between an expiry and the next session, however long
 * the cluster is away. It goes when it is closed, or when the process has been dead for the
 * timeout.
 *
 * Not guaranteed: an exclusive right. When another session has the path, this one waits until that
 * session ends. Use `lock` for that.
 */
import { withResolvers } from '../signals/with-resolvers.js';
import type { Client } from '../api/client.js';
import { isZklError } from '../api/zkl-error.js';
import type { Session } from '../api/session.js';
import { joinSignals } from '../signals/join-signals.js';
import { onAbort } from '../signals/on-abort.js';
import { isPassing, openPatiently, pause } from './lasting.js';
import { ensureFolder, PATIENTLY, type OwnZnode } from './own-znode.js';
import { untilAborted } from './until-aborted.js';

/** An ephemeral znode that outlives its session. The header of this file has its guarantees. */
export class PersistentEphemeral implements AsyncDisposable {
  readonly path: string;
  /**
   * Resolves when the znode exists for the first time. Rejects when it is closed before, or with
   * the reason why it cannot be created. It is tried again all the same.
   */
  readonly ready: Promise<void>;
  readonly #client: Pick<Client, 'session'>;
  readonly #timeoutMs: number | undefined;
  readonly #closing = new AbortController();
  readonly #keeping: Promise<void>;
  #data: string;
  #session: Session | undefined;
  /** The znode, when it was last made here. */
  #own: OwnZnode | undefined;
  readonly #made = withResolvers<void>();

  /**
   * @param path - Folders above it are made when they are needed.
   *
   * @param timeoutMs - Of its sessions. Default: 10,000.
   */
  constructor(client: Pick<Client, 'session'>, path: string, data = '', timeoutMs?: number) {
    this.#client = client;
    this.path = path;
    this.#data = data;
    this.#timeoutMs = timeoutMs;
    this.ready = this.#made.promise;
    this.ready.catch(() => undefined);
    onAbort(this.#closing.signal, () =>
      this.#made.reject(new Error('The recipe was closed before its znode was created')),
    );
    this.#keeping = this.#keep();
  }

  /**
   * Changes the data, now and for later znodes. It never changes the znode of another session that
   * has the path.
   */
  async set(data: string): Promise<void> {
    this.#data = data;
    const own = this.#own;
    if (this.#session === undefined || own === undefined) return;
    try {
      await this.#session.transaction().when(own.path, { czxid: own.czxid }).set(own.path, data).commit();
    } catch (error) {
      if (!isZklError(error, 'SESSION_EXPIRED')) throw error;
    }
  }

  /** Removes the znode. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#keeping;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #keep(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await using session = await openPatiently(this.#client, { timeoutMs: this.#timeoutMs, signal });
        this.#session = session;
        using either = joinSignals([signal, session.signal]);
        await this.#keepIn(session, either.signal);
      } catch (error) {
        if (isZklError(error, 'CLIENT_CLOSED')) return this.#made.reject(error);
        if (!signal.aborted && !isPassing(error) && !isZklError(error, 'ABORTED')) this.#made.reject(error);
        await pause(signal);
      }
    }
  }

  /**
   * Until the session ends. Whenever it is gone it is made again, and one of another session is
   * waited out.
   */
  async #keepIn(session: Session, signal: AbortSignal): Promise<void> {
    const watch = session.watch(this.path, { types: ['deleted'], signal });
    await watch.ready(PATIENTLY);
    await untilAborted(this.#make(session), signal);
    for await (const _ of watch) await untilAborted(this.#make(session), signal);
  }

  async #make(session: Session): Promise<void> {
    try {
      const data = this.#data;
      const options = { ...PATIENTLY, mode: 'ephemeral', ifAbsent: true } as const;
      const { stat } = await session.create(this.path, data, options);
      if (stat.ephemeralOwner !== session.id) return;
      this.#own = { path: this.path, czxid: stat.czxid };
      this.#made.resolve();
      // It was changed while this was under way.
      if (data !== this.#data) await this.set(this.#data);
    } catch (error) {
      if (!isZklError(error, 'NO_NODE')) throw error;
      await ensureFolder(session, this.path.slice(0, this.path.lastIndexOf('/')));
      await this.#make(session);
    }
  }
}
