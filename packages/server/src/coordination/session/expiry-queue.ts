import type { Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { SessionMap } from './session-map.ts';

/** What the leader needs to propose the expiry of sessions. */
export interface ExpiryQueueDependencies {
  readonly table: Pick<ZnodeStateMachine, 'session'>;
  /** Proposes the expiry of these sessions. After `done(false)` it must be proposed again. */
  readonly expire: (sessions: readonly Zxid[], done: (applied: boolean) => void) => void;
  /** Whether the session has so many ephemeral znodes that they are deleted in several writes. */
  readonly endsInSteps: (session: Zxid) => boolean;
  /** Overrides `BATCH_CHANGES_MAX`. */
  readonly batchChangesMax?: number | undefined;
}

/**
 * Limits of one expiry proposal: the number of sessions and, roughly, of changes, which are the
 * sessions and their ephemeral znodes.
 */
const BATCH_SESSIONS_MAX = 256;
const BATCH_CHANGES_MAX = 2_000;
/** How many full batches of one size class may be in flight. */
const BATCHES_IN_FLIGHT = 4;
/** A session with this many ephemeral znodes at most is small, like that of most lock holders. */
const SMALL_EPHEMERALS_MAX = 16;

/** The waiting sessions of one size class, and the changes of its proposals in flight. */
class SizeClass {
  readonly waiting = new SessionMap<Zxid>();
  changes = 0;
}

/**
 * The sessions that have timed out under one leader. Other clients' writes wait behind proposed
 * expiries, so only a few batches are in flight. Each size class has its own limit, so that a dead
 * lock holder does not wait for the znodes of large sessions. A session that ends in steps paces
 * itself and may take long, so it counts toward no limit.
 */
export class ExpiryQueue {
  readonly #dependencies: ExpiryQueueDependencies;
  readonly #onEnded: (session: Zxid, isExpired: boolean) => void;
  readonly #batchChangesMax: number;
  readonly #small = new SizeClass();
  readonly #large = new SizeClass();
  readonly #classes = [this.#small, this.#large];
  #isDue = false;
  #isStopped = false;

  /** @param onEnded - Called when a session has expired, or turns out to have been closed. */
  constructor(dependencies: ExpiryQueueDependencies, onEnded: (session: Zxid, isExpired: boolean) => void) {
    this.#dependencies = dependencies;
    this.#onEnded = onEnded;
    this.#batchChangesMax = dependencies.batchChangesMax ?? BATCH_CHANGES_MAX;
  }

  add(session: Zxid): void {
    const { table, endsInSteps } = this.#dependencies;
    const entry = table.session(session);
    if (entry === undefined) return this.#onEnded(session, false);
    const isLarge = entry.ephemerals > SMALL_EPHEMERALS_MAX && !endsInSteps(session);
    (isLarge ? this.#large : this.#small).waiting.set(session, session);
  }

  /** Proposes the batches that the limits allow. */
  propose(): void {
    for (const sizeClass of this.#classes) {
      while (sizeClass.waiting.size > 0 && sizeClass.changes < BATCHES_IN_FLIGHT * this.#batchChangesMax) {
        if (this.#isStopped || !this.#proposeBatch(sizeClass, sizeClass.waiting.values())) return;
      }
    }
  }

  /** Like `propose`, in the next event loop iteration, so that more sessions share a batch. */
  proposeSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      this.propose();
    });
  }

  /**
   * Proposes the expiry of this session now, if it is waiting. A client that learns of its expiry
   * may create the same ephemeral znodes again, so its writes must follow their deletion.
   */
  expedite(session: Zxid): void {
    const sizeClass = this.#classes.find(({ waiting }) => waiting.get(session) !== undefined);
    if (sizeClass !== undefined) this.#proposeBatch(sizeClass, [session]);
  }

  /** Called when this server loses leadership. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Returns false if the proposal is rejected synchronously. The next `propose` repeats it. */
  #proposeBatch(sizeClass: SizeClass, candidates: Iterable<Zxid>): boolean {
    const { sessions, changes } = this.#takeBatch(sizeClass, candidates);
    if (sessions.length === 0) return true;
    let isRejected = false;
    sizeClass.changes += changes;
    this.#dependencies.expire(sessions, (applied) => {
      if (this.#isStopped) return;
      sizeClass.changes -= changes;
      isRejected = !applied;
      for (const session of sessions) {
        if (applied) this.#onEnded(session, true);
        else this.add(session);
      }
      if (applied && sizeClass.waiting.size > 0) this.proposeSoon();
    });
    return !isRejected;
  }

  /** A session that ends in steps is a batch of its own. */
  #takeBatch({ waiting }: SizeClass, candidates: Iterable<Zxid>): { sessions: Zxid[]; changes: number } {
    const { table, endsInSteps } = this.#dependencies;
    const sessions: Zxid[] = [];
    let changes = 0;
    for (const session of candidates) {
      const entry = table.session(session);
      const isAlone = entry !== undefined && endsInSteps(session);
      if (isAlone && sessions.length > 0) break;
      waiting.delete(session);
      if (entry === undefined) {
        this.#onEnded(session, false);
        continue;
      }
      sessions.push(session);
      if (isAlone) break;
      changes += 1 + entry.ephemerals;
      if (sessions.length >= BATCH_SESSIONS_MAX || changes >= this.#batchChangesMax) break;
    }
    return { sessions, changes };
  }
}
