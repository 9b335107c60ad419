import type { ErrorDetail, WatchBatch } from '@zkl/protocol/lean';
import type { appendOperation, Reply } from '@zkl/wire';
import { refusalError } from '../../../transport/errors/call-failure.ts';
import { toBigint } from '../../../base/zxid.ts';
import type { ZklError } from '../../../base/api/zkl-error.ts';
import { SharedBatch } from './shared-batch.ts';
import { WatchRegistration, type StreamWatch } from './watch-registration.ts';

/**
 * The longest that a current watch may lag, in milliseconds. A server sends a progress notification
 * every 10 s to a watch that has caught up, and a dead connection is noticed after this time too.
 */
const LAG_MS_MAX = 17_000;
/**
 * How much faster than a server's clock the client's may run, without that adding up to a lag. A
 * lag that grows more slowly than this is missed until the buffers are full. If the welcome itself
 * was delayed, the lag is underestimated by that delay. If the server's clock stood still, the lag
 * is overestimated until this allowance has made up for that.
 */
const CLOCK_RATE_MAX = 1.01;

/** What the watches need from their pipeline. */
export interface StreamWatchesDependencies {
  /** Queues a control operation. Does nothing if no stream is open. */
  send(operation: Parameters<typeof appendOperation>[0], onReply?: (reply: Reply) => void): void;
  /** Starts opening a stream, unless one is open or opening. */
  ensureOpen(): void;
}

/**
 * The watches of a pipeline. Each is first registered on its own. Once one batch of events names
 * several identical watches, they are at the same position, so they are merged into one
 * registration. A hundred watches of one znode thus soon cost the server as much as one.
 */
export class StreamWatches {
  readonly #dependencies: StreamWatchesDependencies;
  readonly #registrations = new Map<number, WatchRegistration>();
  /** The number of registrations per key. If all keys differ, there is nothing to merge. */
  readonly #keys = new Map<string, number>();
  #nextId = 1;
  /** The last reading of the server's clock, or 0 before the first. */
  #clockMs = 0;
  /** The latest `performance.now()` time at which the server can have taken that reading. */
  #clockAtMs = 0;

  constructor(dependencies: StreamWatchesDependencies) {
    this.#dependencies = dependencies;
  }

  /** The number of registrations, each of which may serve many watches. */
  get size(): number {
    return this.#registrations.size;
  }

  get all(): StreamWatch[] {
    return [...this.#registrations.values()].flatMap((registration) => [...registration.watches]);
  }

  /** Whether the server is sending a snapshot, which a new stream would have to start again. */
  get isLoading(): boolean {
    return [...this.#registrations.values()].some(
      (registration) => registration.isRegistered && registration.isLoading,
    );
  }

  isCurrent({ wire: registration }: StreamWatch): boolean {
    return (
      registration?.isRegistered === true &&
      (this.#clockMs === 0 || performance.now() - registration.completeAtMs < LAG_MS_MAX)
    );
  }

  /** Takes the clock reading in a server's welcome as the reference for its later readings. */
  onClock(clockMs: number): void {
    this.#clockMs = clockMs;
    this.#clockAtMs = performance.now();
  }

  #toLocalTime(clockMs: number): number {
    this.#clockAtMs = Math.min(performance.now(), this.#clockAtMs + (clockMs - this.#clockMs) * CLOCK_RATE_MAX);
    this.#clockMs = clockMs;
    return this.#clockAtMs;
  }

  /** Registers a watch under a new id, on this stream and every later one until it is removed. */
  add(watch: StreamWatch): void {
    const id = this.#nextId;
    this.#nextId = id === 0xffff_ffff ? 1 : id + 1;
    const registration = new WatchRegistration(id, watch);
    this.#registrations.set(id, registration);
    this.#keys.set(registration.key, (this.#keys.get(registration.key) ?? 0) + 1);
    this.#put(registration);
    this.#dependencies.ensureOpen();
  }

  /** Unregisters a watch, if it is registered. */
  remove(watch: StreamWatch): void {
    const { wire: registration } = watch;
    if (registration === undefined) return;
    registration.remove(watch);
    if (registration.watches.size === 0 && this.#drop(registration))
      this.#dependencies.send({ kind: 'cancelWatch', id: registration.id });
  }

  /** Registers all watches on a new stream. */
  putAll(): void {
    for (const registration of [...this.#registrations.values()]) this.#put(registration);
  }

  dispatch(batches: readonly WatchBatch[]): void {
    for (const batch of batches) {
      const { watchIds, failure, clockMs } = batch;
      if (failure !== undefined) {
        for (const id of watchIds) this.#fail(id, failure);
        continue;
      }
      const shared = new SharedBatch(batch);
      const sentAtMs = clockMs > 0 ? this.#toLocalTime(clockMs) : undefined;
      for (const id of watchIds) this.#registrations.get(id)?.dispatch(shared, sentAtMs);
      if (watchIds.length > 1 && this.#registrations.size > this.#keys.size) this.#share(watchIds);
    }
  }

  /** Handles a refused registration. Returns true if it should be retried on another stream. */
  onRefused(id: number, error: ZklError): boolean {
    const registration = this.#registrations.get(id);
    if (registration === undefined) return false;
    if (error.retryable && error.code !== 'TOO_MANY_WATCHES') return true;
    this.#end(registration, error);
    return false;
  }

  /** Ends all watches with the error that ended the pipeline. */
  end(error: ZklError): void {
    for (const registration of [...this.#registrations.values()]) this.#end(registration, error);
  }

  #put(registration: WatchRegistration): void {
    registration.isRegistered = false;
    const request = registration.begin();
    if (request === undefined) return;
    this.#dependencies.send({ kind: 'watch', watch: { ...request, id: registration.id } }, ({ kind, zxid }) => {
      // A server without a leader replies `done`, answers the local reads, and closes the stream.
      if (kind === 'watching' && this.#registrations.get(registration.id) === registration)
        registration.onStanding(toBigint(zxid));
    });
  }

  /**
   * Merges the identical registrations among `ids`. One batch named them all, so they are at the
   * same position and would receive the same events from here on.
   */
  #share(ids: readonly number[]): void {
    const firsts = new Map<string, WatchRegistration>();
    for (const id of ids) {
      const registration = this.#registrations.get(id);
      if (registration?.isRegistered !== true) continue;
      const first = firsts.get(registration.key);
      if (first === undefined) firsts.set(registration.key, registration);
      else {
        first.takeOver(registration);
        if (this.#drop(registration)) this.#dependencies.send({ kind: 'cancelWatch', id });
      }
    }
  }

  /** Handles a watch that the server has ended: registers it again if the error is retryable. */
  #fail(id: number, detail: ErrorDetail): void {
    const registration = this.#registrations.get(id);
    if (registration === undefined) return;
    if (detail.retryable) return this.#put(registration);
    const call = { kind: 'read', path: undefined, attempts: 1, mayBeApplied: false } as const;
    this.#end(registration, refusalError(call, { kind: 'refused', code: '', message: '', detail }, 'the server'));
  }

  #end(registration: WatchRegistration, error: ZklError): void {
    this.#drop(registration);
    registration.end(error);
  }

  #drop(registration: WatchRegistration): boolean {
    if (this.#registrations.get(registration.id) !== registration) return false;
    this.#registrations.delete(registration.id);
    const left = (this.#keys.get(registration.key) ?? 1) - 1;
    if (left > 0) this.#keys.set(registration.key, left);
    else this.#keys.delete(registration.key);
    return true;
  }
}
