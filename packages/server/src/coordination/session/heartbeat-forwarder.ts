import type { ServerId } from '@zkl/consensus';
import {
  TOUCHES_MAX,
  type SessionTouch,
  type TouchResponse,
  type TouchRefusal,
} from '../../peer/messages/touch-codec.ts';
import type { TouchReply } from '../../peer/session/session-heartbeat-exchange.ts';
import type { ClusterView } from '../../replica/cluster-view.ts';

/** The outcome of a session heartbeat: `alive` if the leader confirmed it, otherwise the reason. */
export type TouchOutcome = 'alive' | Exclude<TouchRefusal, 'retry'> | 'overloaded';

/** The server components that carry session heartbeats to the leader. */
export interface SessionToucherDependencies {
  readonly view: ClusterView;
  readonly send: (to: ServerId, touches: readonly SessionTouch[], done: (reply: TouchReply) => void) => void;
  /** Handles a batch of heartbeats in this process, when this server is the leader. */
  readonly local: (touches: readonly SessionTouch[], reply: (answer: TouchResponse) => void) => void;
  readonly readBarrier: (done: () => void) => void;
  /** Maximum number of heartbeats in one batch. Default: as many as fit in a peer message. */
  readonly batchMax?: number | undefined;
}

/** Limit on queued heartbeats. It exceeds the number of streams and requests a server can have. */
const WAITING_MAX = 1_000_000;
/** A heartbeat is delayed for batching by at most 100 ms, or 2% of the session timeout if less. */
const BATCH_DELAY_MAX_MS = 100;
const BATCH_DELAY_FRACTION = 0.02;
/** Delay before heartbeats that no leader has decided are resent, unless the leader changes. */
const RETRY_MS = 20;
/**
 * Heartbeats wait at most this long for the confirmation of earlier ones. Behind large writes on a
 * slow link, a session can afford one round trip, but not two in sequence.
 */
export const TOUCH_OVERLAP_MS = 250;

interface Waiting {
  readonly touch: SessionTouch;
  readonly done: (outcome: TouchOutcome) => void;
  cancelled: boolean;
}

/** Returns how long a heartbeat of a session with this timeout may be delayed for batching. */
export function touchBatchDelayMs(timeoutMs: number): number {
  return Math.min(BATCH_DELAY_MAX_MS, timeoutMs * BATCH_DELAY_FRACTION);
}

/**
 * Collects session heartbeats ("touches") from this server's clients and sends them to the leader
 * in batches, usually one at a time. If the leader fails or steps down, the batches are resent
 * to the next leader. A late heartbeat is safe, because it can only extend a session.
 */
export class SessionToucher {
  readonly #dependencies: SessionToucherDependencies;
  readonly #batchMax: number;
  #waiting: Waiting[] = [];
  /** The batches that await a response. A late response to an abandoned one is ignored. */
  readonly #inFlight = new Set<readonly Waiting[]>();
  #sentAtMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #dueMs = Infinity;
  /**
   * True if queued heartbeats are due, and must be sent as soon as the batch in flight completes.
   */
  #overdue = false;
  #stopListening: () => void = () => undefined;
  #stopped = false;

  constructor(dependencies: SessionToucherDependencies) {
    this.#dependencies = dependencies;
    this.#batchMax = dependencies.batchMax ?? TOUCHES_MAX;
  }

  /** The number of heartbeats that are queued or await the leader's response. */
  get size(): number {
    let size = this.#waiting.length;
    for (const { length } of this.#inFlight) size += length;
    return size;
  }

  /** Whether heartbeats are on their way to a leader that is in contact with this server. */
  get hasLeader(): boolean {
    return this.#dependencies.view.serving;
  }

  /**
   * Queues a heartbeat for the leader. `done` is called when a leader has responded, however long
   * that takes, and never synchronously. The returned function cancels the heartbeat.
   *
   * @param batchDelayMs - How long the heartbeat may wait for others to share its batch.
   */
  touch(touch: SessionTouch, batchDelayMs: number, done: (outcome: TouchOutcome) => void): () => void {
    const waiting: Waiting = { touch, done, cancelled: false };
    if (this.#stopped || this.size >= WAITING_MAX) queueMicrotask(() => done('overloaded'));
    else {
      this.#waiting.push(waiting);
      this.#schedule(batchDelayMs);
    }
    return () => {
      waiting.cancelled = true;
    };
  }

  /** Called at shutdown. Drops all pending heartbeats without calling their callbacks. */
  stop(): void {
    this.#stopped = true;
    this.#stopListening();
    clearTimeout(this.#timer);
    this.#waiting = [];
    this.#inFlight.clear();
  }

  #schedule(delayMs: number): void {
    if (this.#stopped) return;
    const dueMs = performance.now() + delayMs;
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#flush(), delayMs);
  }

  #flush(): void {
    this.#dueMs = Infinity;
    if (this.#stopped) return;
    const waitMs = Math.ceil(this.#sentAtMs + TOUCH_OVERLAP_MS - performance.now());
    this.#overdue = this.#inFlight.size > 0 && waitMs > 0;
    if (this.#overdue) return this.#schedule(waitMs);
    const batch = this.#take();
    if (batch.length === 0) return;
    // Heartbeats that did not fit this batch have no timer, so send them when its response arrives.
    this.#overdue = this.#waiting.length > 0;
    this.#inFlight.add(batch);
    this.#sentAtMs = performance.now();
    const touches = batch.map(({ touch }) => touch);
    const { view, local, send } = this.#dependencies;
    const done = (reply: TouchReply): void => {
      if (this.#inFlight.has(batch)) this.#onReply(batch, reply);
    };
    // Resend as soon as the leader changes: detecting the old leader's dead connection takes
    // seconds.
    this.#stopListening();
    this.#stopListening = view.onChange(() => this.#retry(0));
    if (view.role === 'leading' && view.serving) local(touches, done);
    else if (view.role === 'following' && view.serving && view.leaderId !== 0) send(view.leaderId, touches, done);
    else this.#retry(RETRY_MS);
  }

  #take(): Waiting[] {
    const alive = this.#waiting.filter(({ cancelled }) => !cancelled);
    this.#waiting = alive.splice(this.#batchMax);
    return alive;
  }

  #onReply(batch: readonly Waiting[], reply: TouchReply): void {
    if (this.#stopped) return;
    if (reply.kind !== 'noted') return this.#retry(RETRY_MS);
    this.#inFlight.delete(batch);
    if (this.#inFlight.size === 0) this.#stopListening();
    const refused = new Map(reply.refused.map(({ index, why }) => [index, why]));
    const expired: Waiting[] = [];
    batch.forEach((waiting, index) => {
      const outcome = refused.get(index) ?? 'alive';
      if (outcome === 'retry') {
        this.#waiting.push(waiting);
        this.#schedule(RETRY_MS);
      } else if (outcome === 'expired') expired.push(waiting);
      else if (!waiting.cancelled) waiting.done(outcome);
    });
    if (expired.length > 0) this.#reportExpired(expired);
    if (this.#overdue || this.#waiting.length >= this.#batchMax) this.#schedule(0);
  }

  /**
   * This outcome ends the session's stream, and may have overtaken the results of its last writes.
   * They arrive before a read barrier passes, and the stream sends them within that iteration.
   */
  #reportExpired(expired: readonly Waiting[]): void {
    const report = (): void => {
      for (const waiting of expired) if (!this.#stopped && !waiting.cancelled) waiting.done('expired');
    };
    this.#dependencies.readBarrier(() => void setImmediate(report));
  }

  #retry(delayMs: number): void {
    this.#stopListening();
    if (this.#stopped) return;
    this.#waiting = [...this.#inFlight, this.#waiting].flat();
    this.#inFlight.clear();
    this.#stopListening = this.#dependencies.view.onChange(() => this.#schedule(0));
    this.#schedule(delayMs);
  }
}
