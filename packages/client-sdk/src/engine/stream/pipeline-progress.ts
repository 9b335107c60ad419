import type { Operation } from '../shared/pipeline-operation.ts';
import { AbandonedWrites } from './writes/abandoned-writes.ts';
import type { WriteOrigins } from './writes/write-task-attribution.ts';
import type { OperationQueue } from './operation-queue.ts';
import { PendingWrites } from './writes/pending-writes.ts';
import { ReplyWaits, type Prober } from './reply-waits.ts';
import type { WatchProgress } from './watches/watch-progress.ts';

/** The work of the application in one client that a handover may have to wait for. */
export class ClientActivity {
  /** The pipelines that may have unconfirmed writes. */
  readonly writing: Set<PipelineProgress> = new Set();
  readonly watching: Set<WatchProgress> = new Set();
  readonly abandonedWrites: AbandonedWrites = new AbandonedWrites();
  /** The writes that take several steps, such as an `update`. */
  readonly compoundWrites: PendingWrites = new PendingWrites();
  /** The calls of recipes that may need a further write, such as that of a missing parent. */
  readonly recipeWrites: PendingWrites = new PendingWrites();
  /** The writes that hand work on and had to wait, until they are answered. */
  readonly delayedWrites: PendingWrites = new PendingWrites();
  /** Undefined without async context, as in browsers. Functions then wait as handles do. */
  origins: WriteOrigins | undefined;
}

/** Derives from the replies of a pipeline, which arrive in order, how far its writes have come. */
export class PipelineProgress {
  readonly #activity: ClientActivity;
  readonly #queue: OperationQueue;
  readonly #waits: ReplyWaits;
  /** Values of `Operation.position`. */
  #admitted = 0;
  #answered = 0;
  /** Undefined if that write was abandoned, so that the queue must be searched. */
  #lastWrite: number | undefined = 0;

  constructor(activity: ClientActivity, queue: OperationQueue, pipeline: Prober) {
    this.#activity = activity;
    this.#queue = queue;
    this.#waits = new ReplyWaits(pipeline);
  }

  /** The `Operation.position` of the latest call. */
  get admitted(): number {
    return this.#admitted;
  }

  onAdmitted(operation: Operation): void {
    operation.position = ++this.#admitted;
    if (!operation.delaysHandovers) return;
    this.#lastWrite = operation.position;
    this.#activity.writing.add(this);
  }

  /** The write is still queued, or is among the client's `abandonedWrites` if it may arrive. */
  onAbandoned({ position }: Operation): void {
    if (position === this.#lastWrite) this.#lastWrite = undefined;
  }

  onAnswered({ body, position }: Operation): void {
    if (body.kind === 'control') return;
    this.#answered = position;
    this.#waits.onReply();
  }

  onEnd(): void {
    this.#activity.writing.delete(this);
  }

  /** Waits for the application's writes up to now. Undefined if they are all confirmed. */
  untilWritten(limitMs: number): Promise<void> | undefined {
    const position = (this.#lastWrite ??= this.#lastQueuedWrite());
    const isQueued = (): boolean => this.#lastQueuedWrite(position) > 0;
    if (position > this.#answered)
      return this.#waits.until(() => this.#answered >= position, undefined, limitMs, isQueued);
    this.#activity.writing.delete(this);
    return undefined;
  }

  #lastQueuedWrite(positionMax = Infinity): number {
    for (const list of [this.#queue.waiting, this.#queue.inFlight]) {
      for (let at = list.last; at !== undefined; at = at.previous)
        if (at.delaysHandovers && at.position <= positionMax) return at.position;
    }
    return 0;
  }
}
