import type { ConsensusNode } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { CommandReader, KIND_EXISTS, KIND_MASK, KIND_TRANSACTION, LOCK_ENTRY_PREFIX, readUtf8, tagOf } from '@zkl/wire';
import type { Propose } from '../session/stepwise-session-close.ts';

/**
 * How long a write that joins a lock's queue is delayed, waiting for another write to batch with.
 */
export const JOIN_WAIT_MS = 5;
/** Maximum number of lock queue joins that are delayed at the same time. */
export const JOINS_MAX = 8;
/**
 * Maximum number of `JOIN_WAIT_MS` periods that a join waits while a replication round is running.
 */
export const JOIN_WAITS_MAX = 10;
/** Only small writes are delayed, because delayed writes are not counted in the pending bytes. */
const JOIN_BYTES_MAX = 4_096;
/**
 * A join is delayed only if the lock has a holder and a waiter. The next release then cannot give
 * the lock to the joining client, so the delay costs that client nothing.
 */
const QUEUE_LENGTH_MIN = 2;
/**
 * Name prefix of an exclusive lock's queue entries. Readers use another prefix and are never
 * delayed, because they may get the lock immediately.
 */
const QUEUE_ENTRY_PREFIX = `/${LOCK_ENTRY_PREFIX}`;

/** Exposes whether the leader has a replication round scheduled or in progress. */
export type Rounds = Pick<ConsensusNode<unknown>, 'round'>;

/**
 * Speeds up contended locks. A write that joins the queue of a busy lock is delayed briefly, so
 * that it is replicated in the same round as the next write.
 *
 * In a round of its own, the join would delay the release that typically follows it, and with it
 * every waiter. The joining client has to wait for the lock anyway. Writes keep their order.
 */
export class JoinBatcher {
  readonly #state: Pick<ZnodeStateMachine, 'exists'>;
  readonly #rounds: Rounds;
  readonly #propose: Propose;
  readonly #waitMs: number;
  readonly #reader = new CommandReader();
  readonly #joins: Parameters<Propose>[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(state: Pick<ZnodeStateMachine, 'exists'>, rounds: Rounds, propose: Propose, waitMs = JOIN_WAIT_MS) {
    this.#state = state;
    this.#rounds = rounds;
    this.#propose = propose;
    this.#waitMs = waitMs;
  }

  readonly propose: Propose = (operation, done) => {
    if (this.#rounds.round !== 'due' && this.#joins.length < JOINS_MAX && this.#joinsBusyLock(operation)) {
      this.#joins.push([operation, done]);
      if (this.#timer === undefined) this.#wait(1);
      return;
    }
    this.flush();
    this.#propose(operation, done);
  };

  /** Proposes all delayed joins immediately. */
  flush(): void {
    if (this.#timer === undefined) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const [operation, done] of this.#joins.splice(0)) this.#propose(operation, done);
  }

  /**
   * Keeps waiting while a replication round is in progress, because the next release arrives only
   * after that round, which can take long on a slow disk.
   */
  #wait(count: number): void {
    const isEarly = this.#rounds.round === 'underWay' && count < JOIN_WAITS_MAX;
    this.#timer = setTimeout(() => (isEarly ? this.#wait(count + 1) : this.flush()), this.#waitMs);
  }

  /**
   * Whether the write joins the queue of a contended lock. Recognizes the SDK's pattern: a
   * transaction whose last branch is an `exists` followed by a sequential `create`.
   */
  #joinsBusyLock(bytes: Uint8Array): boolean {
    const { length } = bytes;
    if ((tagOf(bytes) & KIND_MASK) !== KIND_TRANSACTION || length > JOIN_BYTES_MAX) return false;
    const reader = this.#reader;
    if (!reader.read(bytes, 0, length)) return false;
    const hasElse = reader.elseCount > 0;
    if ((hasElse ? reader.elseCount : reader.thenCount) !== 2) return false;
    const second = reader.readOperation(bytes, hasElse ? reader.elseStart : reader.thenStart, length);
    if (reader.kind !== KIND_EXISTS) return false;
    reader.readOperation(bytes, second, length);
    if (!reader.sequential) return false;
    const path = readUtf8(bytes, reader.pathStart, reader.pathEnd);
    if (!path.endsWith(QUEUE_ENTRY_PREFIX)) return false;
    const parent = this.#state.exists(path.slice(0, -QUEUE_ENTRY_PREFIX.length));
    return parent.kind === 'exists' && (parent.stat?.numChildren ?? 0) >= QUEUE_LENGTH_MIN;
  }
}
