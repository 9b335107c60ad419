import type { Client } from '../client/api/client.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import type { Session } from '../client/api/session.ts';
import { backgroundTimeout } from '../base/runtime/keep-process-alive.ts';
import { dispose, joinSignals } from '../base/signals/join-signals.ts';
import { onAbort } from '../base/signals/on-abort.ts';
import { deferredCloseOf, diagnosticsOf, untilClosing } from './internal/internals-of.ts';
import { isTransient, pause, createRetryDelay } from './internal/retry.ts';
import { ensureParent, RECIPE_CALL_OPTIONS, type OwnZnode } from './internal/ownership/own-znode.ts';
import { untilAborted } from './internal/until-aborted.ts';
import { renewedSessions } from './internal/sessions/renewed-sessions.ts';
import { closedError } from '../engine/work/shutdown-drain.ts';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.ts';
import { requireData } from '../engine/codec/znode-data.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';
import { rewordError } from './internal/reword-error.ts';
import { createReadyPromise } from './internal/ready-promise.ts';

/**
 * An ephemeral znode that is recreated with a new session whenever its session expires, so that it
 * exists for as long as its process runs.
 *
 * Guarantees: the znode exists except between an expiry and the next session, however long the
 * cluster is unavailable. It is deleted on `close`, or one session timeout after the process dies.
 *
 * Not guaranteed: mutual exclusion; use `Lock` for that. If another session owns the path, this
 * object waits until that session ends, and warns if that takes longer than a session timeout.
 */
export class PersistentEphemeral implements AsyncDisposable {
  readonly path: string;
  /**
   * Resolves when the znode has been created for the first time. Rejects if this object is closed
   * first, or with the error that prevents the creation. Such an error also goes to the client's
   * logger, and the object keeps retrying. You need not await it: only a session timeout that the
   * cluster refuses is an unhandled rejection.
   */
  readonly ready: Promise<void>;
  readonly #client: Pick<Client, 'session'>;
  readonly #timeoutMs: number | undefined;
  readonly #closing = new AbortController();
  readonly #keeping: Promise<void>;
  /** The ids of this object's sessions that may own the znode. */
  readonly #owners = new Set<bigint>();
  #data: string;
  #session: Session | undefined;
  /** The znode that this object created most recently. */
  #own: OwnZnode | undefined;
  /** The last error that was reported, so that retries do not repeat it. */
  #reported: string | undefined;
  #warning: ReturnType<typeof setTimeout> | undefined;
  readonly #made = createReadyPromise();

  /**
   * @param path - The path of the znode. Missing ancestors are created.
   * @param timeoutMs - The session timeout, in milliseconds. Default: that of the client.
   */
  constructor(client: Pick<Client, 'session'>, path: string, data = '', timeoutMs?: number) {
    checkArguments('new PersistentEphemeral(client, path, data, timeoutMs)', undefined, arguments[4]);
    this.path = requirePath(path);
    this.#client = client;
    this.#data = data;
    this.#timeoutMs = timeoutMs;
    this.ready = this.#made.promise;
    onAbort(this.#closing.signal, () =>
      this.#made.reject(new Error('The recipe was closed before its znode was created')),
    );
    this.#keeping = this.#keep(untilClosing(client, this.#closing.signal));
  }

  /**
   * Changes the data of the current znode and of any recreated one. It never changes a znode that
   * another session owns at the same path.
   */
  async set(data: string): Promise<void> {
    requireData(data, this.path);
    this.#data = data;
    const own = this.#own;
    if (this.#session === undefined || own === undefined) return;
    try {
      await this.#session.transaction().when(own.path, { czxid: own.czxid }).set(own.path, data).otherwise().commit();
    } catch (error) {
      if (!isZklError(error, 'SESSION_EXPIRED')) throw rewordError('set', error);
    }
  }

  /** Deletes the znode, and stops recreating it. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#keeping;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #keep(signal: AbortSignal): Promise<void> {
    const pauseAfter = createRetryDelay(this.#client, signal);
    for (;;) {
      try {
        for await (const { session, stop } of renewedSessions(this.#client, this.path, this.#timeoutMs, signal)) {
          this.#session = session;
          // After an outage, the znode must remain until the next session has replaced it.
          deferredCloseOf(session)?.retain();
          using either = joinSignals([stop, session.signal]);
          await this.#keepIn(session, either.signal);
        }
        return this.#made.reject(closedError());
      } catch (error) {
        if (error === diagnosticsOf(this.#client).failure) return this.#made.reject(error);
        const hasEnded = signal.aborted || isZklError(error, 'ABORTED') || isZklError(error, 'SESSION_EXPIRED');
        if (!hasEnded && !isTransient(error)) this.#fail(rewordError('PersistentEphemeral', error));
        await (!hasEnded && isTransient(error) ? pauseAfter(error) : pause(signal));
      }
    }
  }

  #fail(err: unknown): void {
    this.#made.reject(err, this.#session);
    const kind = isZklError(err) ? err.code : String(err);
    if (kind === this.#reported) return;
    this.#reported = kind;
    const { path } = this;
    diagnosticsOf(this.#client).report(
      { event: 'recipe_failed', path, err },
      `The client cannot create ${path}, and keeps trying`,
    );
  }

  /**
   * Keeps the znode in existence until the session ends, by recreating it after each deletion. If
   * another session owns the path, this waits for that znode's deletion.
   */
  async #keepIn(session: Session, signal: AbortSignal): Promise<void> {
    const watch = session.watch(this.path, { ...IGNORED_BY_HANDOVERS, types: ['deleted'], signal });
    await watch.ready(RECIPE_CALL_OPTIONS);
    using _ = { [dispose]: () => this.#stopWarning() };
    await untilAborted(this.#make(session), signal);
    for await (const _ of watch) await untilAborted(this.#make(session), signal);
  }

  /** The znode of a predecessor that has crashed is gone after a session timeout. */
  #warnIfStillTaken({ timeoutMs }: Session): void {
    const { path } = this;
    const what = `The client waits to create ${path}, which another live session has. Give each process its own id`;
    const warn = (): void => diagnosticsOf(this.#client).report({ event: 'still_waiting', path }, what);
    this.#warning ??= backgroundTimeout(warn, 1.25 * timeoutMs);
  }

  #stopWarning(): void {
    clearTimeout(this.#warning);
    this.#warning = undefined;
  }

  async #make(session: Session): Promise<void> {
    try {
      const data = this.#data;
      const czxid = await this.#create(session, data);
      if (czxid === undefined) return this.#warnIfStillTaken(session);
      this.#stopWarning();
      this.#owners.clear();
      this.#owners.add(session.id);
      this.#own = { path: this.path, czxid };
      this.#made.resolve();
      this.#reported = undefined;
      // `set` was called while the create was in flight.
      if (data !== this.#data) await this.set(this.#data);
    } catch (error) {
      const parent = this.path.slice(0, this.path.lastIndexOf('/'));
      if (!isZklError(error, 'NO_NODE') || parent === '') throw error;
      await ensureParent(session, parent);
      await this.#make(session);
    }
  }

  /** Resolves with the znode's czxid, or with undefined if another process owns the path. */
  async #create(session: Session, data: string): Promise<bigint | undefined> {
    const { path } = this;
    this.#owners.add(session.id);
    const { stat } = await session.create(path, data, { ...RECIPE_CALL_OPTIONS, mode: 'ephemeral', ifAbsent: true });
    if (stat.ephemeralOwner === session.id) return stat.czxid;
    if (!this.#owners.has(stat.ephemeralOwner)) return undefined;
    // After an outage, the cluster expires the old sessions of all processes at the same moment.
    // Replacing the znode before that, in one transaction, leaves no state in which it is missing.
    const replacing = session.transaction().when(path, { czxid: stat.czxid }).delete(path);
    const { branch, zxid } = await replacing
      .create(path, data, { mode: 'ephemeral' })
      .otherwise()
      .commit(RECIPE_CALL_OPTIONS);
    return branch === 'then' ? zxid : undefined;
  }
}
