import type { Session } from '../../client/api/session.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import { decodeText } from '../../engine/codec/znode-data.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import { Contender } from '../lock-queue/contender.ts';
import type { SessionHolding } from '../internal/ownership/holding.ts';
import { diagnosticsOf, drainOf } from '../internal/internals-of.ts';
import { isTransient, pause } from '../internal/retry.ts';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.ts';
import { DeletionWatch } from '../internal/ownership/deletion-watch.ts';
import { coordinate } from './coordinator.ts';
import { formatWorker, parseAssignment, WORKER_PREFIX, WORKERS } from './znode-json-formats.ts';
import { Work, type Ownership } from '../../engine/work/run-user-function.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';
import { rewordError } from '../internal/reword-error.ts';

/**
 * How many locks a worker requests at a time. Thousands of requests at once would delay the
 * client's other calls, which share their stream.
 */
const REQUESTS_MAX = 32;
/** After this many failures in a row, a worker asks to be relieved of a partition. */
const FAILURES_MAX = 3;

/** The validated arguments of `withPartitions`. */
export interface WorkerSettings<P> {
  readonly path: string;
  /** The partitions by their znode names. */
  readonly partitions: ReadonlyMap<string, P>;
  readonly handler: (owned: { readonly partition: P; readonly token: bigint; readonly signal: AbortSignal }) => unknown;
  readonly onError: ((error: unknown, partition: P) => unknown) | undefined;
  readonly data: string | undefined;
  readonly rebalanceDelayMs: number;
  readonly retryDelayMs: number;
  /** The settings of all running workers of this client. */
  readonly running: Set<{ readonly path: string }>;
}

/**
 * A worker's membership during one session. It follows the assignment, and runs the handler under
 * the lock of each assigned partition. Only the locks provide mutual exclusion: a stale or wrong
 * assignment can delay a partition, but cannot give it two owners.
 */
export class PartitionWorker<P> {
  readonly #session: Session;
  readonly #settings: WorkerSettings<P>;
  readonly #ended = new AbortController();
  /** Aborting a partition's controller revokes it. */
  readonly #assigned = new Map<string, AbortController>();
  /** The latest task of each partition, which may outlast the partition's assignment. */
  readonly #tasks = new Map<string, Promise<void>>();
  /** The latest lock requests, oldest first. They never reject. */
  readonly #requests: Promise<unknown>[] = [];
  /** The calls of `onError` that have not finished. They never reject. */
  readonly #reports = new Set<Promise<void>>();
  /** How often in a row each assigned partition's handler has failed. */
  readonly #failures = new Map<string, number>();
  #failing: readonly string[] = [];
  #penalty = { factor: 1, endsAtMs: -Infinity };
  /** This worker's znode, and the version that its own writes have given it. */
  readonly #znode = { path: '', czxid: 0n, version: 0 };
  #failure: { readonly error: unknown } | undefined;

  constructor(session: Session, settings: WorkerSettings<P>) {
    this.#session = session;
    this.#settings = settings;
  }

  /**
   * Joins the group, and works until `stop` is aborted, the session ends, or the worker's znode is
   * deleted or overwritten. Settles when all handlers and calls of `onError` have finished. The
   * caller must then close the session.
   *
   * @throws the first error that is not transient.
   */
  async run(stop: AbortSignal | undefined): Promise<void> {
    using either = joinSignals([stop, this.#session.signal]);
    onAbort(either.signal, () => this.#end(either.signal.reason));
    await this.#retry(this.#ended.signal, () => this.#participate());
    await Promise.all(this.#tasks.values());
    await Promise.all(this.#reports);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #participate(): Promise<void> {
    const [session, { signal }] = [this.#session, this.#ended];
    const { path, rebalanceDelayMs } = this.#settings;
    const parentPath = path + WORKERS;
    const waitsFor = (prefix: string): boolean => prefix === WORKER_PREFIX;
    const queueOptions = {
      parentPath,
      setsParentData: true,
      prefix: WORKER_PREFIX,
      call: 'withPartitions',
      data: this.#record(),
      waitsFor,
      isInternal: true,
    };
    const entry = await Contender.join(session, queueOptions, signal);
    this.#znode.path = entry.path;
    this.#znode.czxid = entry.czxid;
    const onRemoved = (failure?: Error): void => {
      if (failure !== undefined && !this.#isTransient(failure)) this.#fail(failure);
      else this.#end(failure ?? new Error(`The worker's znode ${entry.path} was deleted`));
    };
    const stopWatching = new DeletionWatch(session, entry, entry.czxid).subscribe(onRemoved);
    await Promise.all([
      this.#retry(signal, () => this.#follow(parentPath, entry.path.slice(parentPath.length + 1))),
      this.#retry(signal, () => this.#endIfOverwritten(entry)),
      this.#retry(signal, async () => {
        if (await entry.untilFree(signal)) await coordinate(session, parentPath, rebalanceDelayMs, signal);
        else onRemoved();
      }),
    ]);
    stopWatching();
    // Leave before the handlers have finished, so that a slow one delays only its own partition.
    entry.leave().catch(() => undefined);
  }

  /** With other data in its znode, the worker would never receive the partitions that it lists. */
  #endIfOverwritten({ path, czxid }: Contender): Promise<void> {
    const options = {
      ...IGNORED_BY_HANDOVERS,
      types: ['set'],
      stat: true,
      from: czxid,
      signal: this.#ended.signal,
    } as const;
    return this.#session.watch(path, options).forEach((event) => {
      if ((event.type === 'reset' ? event.nodes : [event]).some(({ stat }) => stat!.version > this.#znode.version))
        this.#end(new Error(`The worker's znode ${path} was overwritten`));
    });
  }

  #follow(path: string, worker: string): Promise<void> {
    const { signal } = this.#ended;
    return this.#session
      .watch(path, { ...IGNORED_BY_HANDOVERS, snapshot: true, data: true, signal })
      .forEach((event) => {
        const data = event.type === 'reset' ? event.nodes[0]?.data : event.data;
        const text = decodeText(data ?? null);
        const assignment = parseAssignment(text);
        if (assignment === undefined && text !== '')
          diagnosticsOf(this.#session).report(
            { event: 'invalid_data', path },
            `The data of ${path} are not an assignment, so the previous one stays in effect`,
          );
        if (assignment !== undefined && !signal.aborted) this.#apply(new Set(assignment.get(worker)));
      });
  }

  #apply(names: ReadonlySet<string>): void {
    for (const [name, controller] of this.#assigned) {
      if (names.has(name)) continue;
      this.#assigned.delete(name);
      this.#failures.delete(name);
      controller.abort(new DOMException(`The partition ${name} was assigned to another worker`, 'AbortError'));
    }
    for (const name of names) {
      const partition = this.#settings.partitions.get(name);
      // An abort listener of a revoked partition may have stopped the worker.
      if (partition === undefined || this.#assigned.has(name) || this.#ended.signal.aborted) continue;
      const controller = new AbortController();
      const { signal } = controller;
      const own = (): Promise<void> => this.#retry(signal, () => this.#own(name, partition, signal));
      this.#assigned.set(name, controller);
      this.#tasks.set(name, this.#tasks.get(name)?.then(own) ?? own());
    }
  }

  /** Holds a partition's lock until it is revoked or lost, or the handler fails. */
  async #own(name: string, partition: P, revoked: AbortSignal): Promise<void> {
    const holding = await this.#acquire(name, revoked);
    if (holding === undefined) return;
    try {
      await this.#handle(partition, holding, revoked);
    } catch (error) {
      this.#fail(error);
    }
    // The lock is also lost if it cannot be watched, which would happen again on every retry.
    const lost: unknown = holding.untrackedSignal.reason;
    if (isZklError(lost) && !this.#isTransient(lost)) this.#fail(lost);
    // A refused release is retried in the background.
    holding.release().catch(() => undefined);
    await pause(revoked, this.#settings.retryDelayMs);
  }

  /** Resolves with undefined if another client deletes the queue entry during the wait. */
  async #acquire(name: string, revoked: AbortSignal): Promise<SessionHolding | undefined> {
    const { path, data } = this.#settings;
    const queueOptions = { call: 'withPartitions', parentPath: `${path}/partitions/${name}`, prefix: 'lock-', data };
    const turn = this.#requests.length < REQUESTS_MAX ? undefined : this.#requests.shift();
    const request = Promise.resolve(turn).then(() => Contender.join(this.#session, queueOptions, revoked));
    this.#requests.push(request.catch(() => undefined));
    const contender = await request;
    try {
      return (await contender.untilFree(revoked)) ? contender.hold() : undefined;
    } catch (error) {
      contender.leave().catch(() => undefined);
      throw error;
    }
  }

  /** @throws the error that must stop the worker. */
  async #handle(partition: P, holding: SessionHolding, revoked: AbortSignal): Promise<void> {
    const { path, handler, onError } = this.#settings;
    // The release aborts the holding's signal, which detaches this one.
    const { signal } = joinSignals([revoked, holding.untrackedSignal]);
    const checked = (): AbortSignal => {
      // Reading the holding's signal checks the session's expiry against the clock.
      void holding.untrackedSignal;
      return signal;
    };
    if (checked().aborted) return;
    const ownership: Ownership = {
      get untrackedSignal() {
        return checked();
      },
      get ended() {
        return checked().aborted ? { reason: signal.reason as unknown } : undefined;
      },
      stopWithinMs: holding.stopWithinMs,
      outlivesFunction: true,
    };
    const name = `The handler of partition ${String(partition)} of ${path}`;
    const onStuck = onError && ((error: DOMException) => this.#report(error, partition));
    const work = new Work(drainOf(this.#session), { name, path, onStuck, isOpenEnded: true }, ownership);
    const startedAtMs = performance.now();
    const outcome = await work
      .run(() => work.call(() => handler(work.argument({ partition, token: holding.token }))))
      .catch((error: unknown) => ({ kind: 'failed', error }) as const);
    if (!('error' in outcome)) {
      holding.continueInBackground();
      return new Promise((resolve) => void onAbort(signal, resolve));
    }
    const isRevoked = checked().aborted;
    if (!isRevoked && onError === undefined) throw outcome.error;
    if (!isRevoked || outcome.kind === 'failed') this.#report(outcome.error, partition);
    if (!isRevoked) void this.#countFailure(String(partition), startedAtMs);
  }

  #record(): string {
    const { path, partitions, running } = this.#settings;
    const hasOtherGroups = [...running].some((other) => other.path !== path);
    return formatWorker({ partitions: new Set(partitions.keys()), failing: this.#failing, hasOtherGroups });
  }

  /** Publishes a partition that keeps failing, for a time that grows if the failures resume. */
  async #countFailure(name: string, startedAtMs: number): Promise<void> {
    const [nowMs, baseMs] = [performance.now(), 30 * Math.max(10, this.#settings.retryDelayMs)];
    const count = 1 + (nowMs - startedAtMs < baseMs ? (this.#failures.get(name) ?? 0) : 0);
    this.#failures.set(name, count);
    if (count < FAILURES_MAX || this.#failing.includes(name)) return;
    this.#publish([...this.#failing, name]);
    if (this.#failing.length > 1) return;
    const isRelapse = nowMs - this.#penalty.endsAtMs < FAILURES_MAX * baseMs;
    const factor = isRelapse ? Math.min(16, 2 * this.#penalty.factor) : 1;
    this.#penalty = { factor, endsAtMs: nowMs + factor * baseMs };
    await pause(this.#ended.signal, factor * baseMs);
    if (!this.#ended.signal.aborted) this.#publish([]);
  }

  #publish(failing: readonly string[]): void {
    this.#failing = failing;
    const { path, czxid } = this.#znode;
    // If the group was deleted and created again, another worker may have this name and version.
    this.#session
      .transaction()
      .when(path, { czxid })
      .set(path, this.#record(), { version: this.#znode.version++ })
      .otherwise()
      .commit(RECIPE_CALL_OPTIONS)
      .catch((error: unknown) => this.#end(rewordError('withPartitions', error)));
  }

  /** Calls `onError` without waiting for it, so that a slow one does not delay a handover. */
  #report(error: unknown, partition: P): void {
    const { path, onError } = this.#settings;
    if (onError === undefined) {
      const what = `The handler of partition ${String(partition)} of ${path} failed after its signal was aborted`;
      return diagnosticsOf(this.#session).report({ event: 'callback_failed', path, err: error }, what);
    }
    const call = async (): Promise<void> => {
      try {
        await onError(error, partition);
      } catch (failure) {
        this.#fail(failure);
      }
    };
    const report: Promise<void> = call().finally(() => this.#reports.delete(report));
    this.#reports.add(report);
  }

  /** Repeats `work` until the signal is aborted. An error that is not transient ends the worker. */
  async #retry(signal: AbortSignal, work: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      try {
        await work();
      } catch (error) {
        if (!signal.aborted && !this.#isTransient(error)) this.#fail(error);
        await pause(signal);
      }
    }
  }

  #isTransient(error: unknown): boolean {
    // A closed client fails its calls just before it closes its sessions.
    if (isZklError(error, 'CLIENT_CLOSED') || this.#session.signal.aborted) return true;
    // Retrying would silently keep partitions assigned to a worker that cannot run them.
    return isTransient(error) && !isZklError(error, 'TOO_MANY_WATCHES');
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#end(new DOMException('The worker is stopping after an error', 'AbortError'));
  }

  #end(reason: unknown): void {
    this.#ended.abort(reason);
    for (const controller of this.#assigned.values()) controller.abort(reason);
  }
}
