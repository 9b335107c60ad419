import type { ConsensusNode } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { CommandReader, KIND_EXISTS, KIND_MASK, KIND_TRANSACTION, readUtf8, tagOf } from '@zkl/wire';
import type { Propose } from '../session/session-endings.js';

/** How long a join waits for another write, and how many wait together. */
export const JOIN_WAIT_MS = 5;
export const JOINS_MAX = 8;
/** How often it waits that long, while a round is under way. */
export const JOIN_WAITS_MAX = 10;
/** What waits here is not counted among the pending bytes, so it must be small. */
const JOIN_BYTES_MAX = 4_096;
/** A holder and a waiter: the next release does not make the newcomer the holder. */
const PLACES_BEFORE_MIN = 2;
/** How the places of a lock begin. Those of readers do not, and may have nobody to wait for. */
const PLACE = '/lock-';

/** What the leader's log is busy with. */
export type Rounds = Pick<ConsensusNode<unknown>, 'round'>;

/**
 * Lets a write that joins the queue of a busy lock share the round of the next write.
 *
 * A round of its own would hold up the release that comes just after it, and all wait for that. The
 * newcomer has to wait anyway. Writes keep their order.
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

  /** Proposes what waits. */
  flush(): void {
    if (this.#timer === undefined) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const [operation, done] of this.#joins.splice(0)) this.#propose(operation, done);
  }

  /** The next release comes after the round under way, which a slow disk makes long. */
  #wait(count: number): void {
    const isEarly = this.#rounds.round === 'underWay' && count < JOIN_WAITS_MAX;
    this.#timer = setTimeout(() => (isEarly ? this.#wait(count + 1) : this.flush()), this.#waitMs);
  }

  /** The SDK joins a queue that exists by a transaction's last branch: `exists`, then `create`. */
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
    if (!path.endsWith(PLACE)) return false;
    const folder = this.#state.exists(path.slice(0, -PLACE.length));
    return folder.kind === 'exists' && (folder.stat?.numChildren ?? 0) >= PLACES_BEFORE_MIN;
  }
}
