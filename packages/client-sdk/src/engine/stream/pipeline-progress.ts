import { compareZxids, ZXID_ZERO, type Zxid } from '@zkl/wire';
import { isZklError } from '../../base/api/zkl-error.js';
import type { Operation } from '../shared/operation.js';
import type { OperationQueue } from './operation-queue.js';
import { PendingWrites } from './pending-writes.js';
import type { StreamWatch } from './wire-watch.js';

/** The work of the application in one client that a handover may have to wait for. */
export class ClientActivity {
  /** The pipelines that may have unconfirmed writes. */
  readonly writing: Set<PipelineProgress> = new Set();
  readonly watching: Set<PipelineProgress> = new Set();
  /** The writes that take several steps, such as an `update`. */
  readonly compoundWrites: PendingWrites = new PendingWrites();
  /** The writes that hand work on and had to wait, until they are answered. */
  readonly delayedWrites: PendingWrites = new PendingWrites();
}

/** What {@link PipelineProgress} needs from its pipeline. */
interface Pipeline {
  /** Makes a local read, whose reply follows those of all earlier calls. */
  probe(atLeast: Zxid | undefined, timeoutMs: number): Promise<void>;
  afterInput(callback: () => void): void;
}

/**
 * Derives from the replies of one pipeline how far its writes and watches have come. Replies arrive
 * in the order of the calls, and each follows the events that it reflects.
 */
export class PipelineProgress {
  /** The newest zxid of an event. A grant can be an event, which the client's `seen` omits. */
  eventZxid = 0n;
  readonly #activity: ClientActivity;
  readonly #queue: OperationQueue;
  readonly #pipeline: Pipeline;
  readonly #watches = new Set<StreamWatch>();
  /** Later waits of a kind need later replies, so a reply checks only the oldest ones. */
  readonly #checks = { writes: new Set<() => boolean>(), events: new Set<() => boolean>() };
  /** Values of `Operation.position`. */
  #admitted = 0;
  #answered = 0;
  #abandonedWrite = 0;
  /** Undefined if that write was abandoned, so that the queue must be searched. */
  #lastWrite: number | undefined = 0;
  /** The zxid of the last reply. */
  #zxid: Zxid = ZXID_ZERO;

  constructor(activity: ClientActivity, queue: OperationQueue, pipeline: Pipeline) {
    this.#activity = activity;
    this.#queue = queue;
    this.#pipeline = pipeline;
  }

  onAdmitted(operation: Operation): void {
    operation.position = ++this.#admitted;
    if (!operation.delaysHandovers) return;
    this.#lastWrite = operation.position;
    this.#activity.writing.add(this);
  }

  /** A write that was sent can still arrive, until a later call on its connection is answered. */
  onAbandoned({ delaysHandovers, unsettled, position }: Operation): void {
    if (position === this.#lastWrite) this.#lastWrite = undefined;
    if (delaysHandovers && unsettled) this.#abandonedWrite = Math.max(this.#abandonedWrite, position);
  }

  onAnswered({ body, position }: Operation, zxid: Zxid): void {
    // On a new stream, the registration of one watch is answered before the others have caught up.
    if (body.kind === 'control') return;
    this.#answered = position;
    this.#zxid = zxid;
    const { writes, events } = this.#checks;
    if (writes.size > 0) for (const check of writes) if (!check()) break;
    if (events.size > 0) for (const check of events) if (!check()) break;
  }

  onEvents(batches: readonly { readonly zxid: bigint }[]): void {
    for (const { zxid } of batches) if (zxid > this.eventZxid) this.eventZxid = zxid;
  }

  onWatchAdded(watch: StreamWatch): void {
    if (watch.isInternal === true) return;
    this.#watches.add(watch);
    this.#activity.watching.add(this);
  }

  onWatchRemoved(watch: StreamWatch): void {
    if (this.#watches.delete(watch) && this.#watches.size === 0) this.#activity.watching.delete(this);
  }

  onEnd(): void {
    this.#activity.writing.delete(this);
    this.#activity.watching.delete(this);
  }

  /** Waits for the application's writes up to now. Undefined if they are all confirmed. */
  untilWritten(limitMs: number): Promise<void> | undefined {
    const position = Math.max(this.#abandonedWrite, (this.#lastWrite ??= this.#lastQueuedWrite()));
    if (position > this.#answered) return this.#until(() => this.#answered >= position, undefined, limitMs);
    this.#activity.writing.delete(this);
    return undefined;
  }

  /** Waits until the watches have received all events up to `zxid`. */
  untilReceived(zxid: Zxid, limitMs: number): Promise<void> {
    return this.#until(() => compareZxids(this.#zxid, zxid) >= 0, zxid, limitMs);
  }

  /** Waits for the promise callbacks in which mirrors and live values apply the received events. */
  untilApplied(): Promise<void> {
    return new Promise((resolve) => this.#pipeline.afterInput(resolve));
  }

  #lastQueuedWrite(): number {
    for (const list of [this.#queue.waiting, this.#queue.inFlight]) {
      for (let at = list.last; at !== undefined; at = at.previous) if (at.delaysHandovers) return at.position;
    }
    return 0;
  }

  /**
   * Any reply can end the wait, so that it need not last for a whole burst of calls. The probe
   * makes sure that there is a reply.
   */
  #until(isReached: () => boolean, atLeast: Zxid | undefined, limitMs: number): Promise<void> {
    const checks = atLeast === undefined ? this.#checks.writes : this.#checks.events;
    return new Promise((resolve) => {
      const end = (): void => {
        checks.delete(check);
        resolve();
      };
      const check = (): boolean => {
        if (!isReached()) return false;
        end();
        return true;
      };
      checks.add(check);
      // The probe outlasts the limit, so that its timeout is not mistaken for progress.
      this.#pipeline.probe(atLeast, 2 * limitMs).then(end, (error: unknown) => {
        if (!isZklError(error, 'CLIENT_OVERLOADED')) end();
      });
    });
  }
}
