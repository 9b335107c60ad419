import { compareZxids, ZXID_ZERO, type Zxid } from '@zkl/wire';
import { toZxid } from '../../../base/zxid.ts';
import type { Operation } from '../../shared/pipeline-operation.ts';
import { ReplyWaits, type Prober } from '../reply-waits.ts';
import type { StreamWatch } from './watch-registration.ts';

/** What {@link WatchProgress} needs from its pipeline. */
interface Pipeline extends Prober {
  afterInput(callback: () => void): void;
}

/** What a handover waits for, and what it reports if that takes too long. */
interface CatchUp {
  readonly parts: readonly Promise<void>[];
  readonly problem: string;
}

/**
 * Derives from the replies of one pipeline how far its watches have come: each reply follows the
 * events that it reflects. Browsers omit this, because their watches have requests of their own.
 */
export class WatchProgress {
  readonly #watching: Set<WatchProgress>;
  readonly #pipeline: Pipeline;
  readonly #waits: ReplyWaits;
  readonly #watches = new Set<StreamWatch>();
  /** The newest zxid of an event. A grant can be an event, which the client's `seen` omits. */
  #eventZxid = 0n;
  #replyZxid: Zxid = ZXID_ZERO;

  /** @param watching - The client's pipelines that have watches of the application. */
  constructor(watching: Set<WatchProgress>, pipeline: Pipeline) {
    this.#watching = watching;
    this.#pipeline = pipeline;
    this.#waits = new ReplyWaits(pipeline);
  }

  onAnswered({ body }: Operation, zxid: Zxid): void {
    // On a new stream, the registration of one watch is answered before the others have caught up.
    if (body.kind === 'control') return;
    this.#replyZxid = zxid;
    this.#waits.onReply();
  }

  onEvents(batches: readonly { readonly zxid: bigint }[]): void {
    for (const { zxid } of batches) if (zxid > this.#eventZxid) this.#eventZxid = zxid;
  }

  onUuidChange(): void {
    this.#eventZxid = 0n;
  }

  onAdded(watch: StreamWatch): void {
    if (watch.isInternal === true) return;
    this.#watches.add(watch);
    this.#watching.add(this);
  }

  onRemoved(watch: StreamWatch): void {
    if (this.#watches.delete(watch) && this.#watches.size === 0) this.#watching.delete(this);
  }

  onEnd(): void {
    this.#watching.delete(this);
  }

  /** Waits until all watches of the client show `seen` and the events of this pipeline. */
  catchUp(seen: Zxid, limitMs: number, bypassesStream = false): CatchUp | undefined {
    if (this.#watching.size === 0) return undefined;
    const eventZxid = toZxid(this.#eventZxid);
    const zxid = compareZxids(eventZxid, seen) > 0 ? eventZxid : seen;
    const parts = [...this.#watching].map(async (progress) => {
      if (bypassesStream || progress !== this) await progress.#untilReceived(zxid, limitMs);
      await progress.#untilApplied();
    });
    const problem = "watches had not caught up. They may not show the previous holder's writes yet";
    return { parts, problem: `${problem}: read with get what must be current` };
  }

  /** Waits until the watches have received all events up to `zxid`. */
  #untilReceived(zxid: Zxid, limitMs: number): Promise<void> {
    return this.#waits.until(() => compareZxids(this.#replyZxid, zxid) >= 0, zxid, limitMs);
  }

  /** Waits for the promise callbacks in which mirrors and live values apply the received events. */
  #untilApplied(): Promise<void> {
    return new Promise((resolve) => this.#pipeline.afterInput(resolve));
  }
}
