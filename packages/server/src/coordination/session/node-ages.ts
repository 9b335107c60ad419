import type { ExpiredNodeAnswer, ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, type NodeRef, type TransactionCommand } from '@zkl/wire';
import { MARK_PERIOD_MS, TimeMarks } from './time-marks.js';
import { Timeline } from './timeline.js';

/** What the ages need of the rest of the server. */
export interface NodeAgesDependencies {
  readonly state: Pick<ZnodeStateMachine, 'appliedZxid' | 'emptyContainers' | 'expiredTtl' | 'namedReaps' | 'ttlCount'>;
  readonly propose: (operation: Uint8Array) => void;
}

/** How old nodes are, by the time that passed. Every server keeps it, for it may lead next. */
export class NodeAges {
  readonly #state: NodeAgesDependencies['state'];
  readonly #timeline = new Timeline();
  readonly #marks: TimeMarks;
  #timer: NodeJS.Timeout | undefined;

  constructor({ state, propose }: NodeAgesDependencies) {
    this.#state = state;
    this.#marks = new TimeMarks({
      timeline: this.#timeline,
      namedReaps: (clientId) => state.namedReaps(clientId),
      propose: (writeId) => propose(encodeCommand({ kind: 'reap', nodes: [] }, { writeId })),
    });
  }

  /** A block was applied. */
  onApplied(): void {
    this.#timeline.note(this.#state.appliedZxid, performance.now());
  }

  /** This server leads. */
  begin(): void {
    if (this.#timer !== undefined) return;
    // What a snapshot brought was applied by now.
    this.onApplied();
    this.#marks.read(performance.now());
    this.#timer = setInterval(() => {
      if (this.#state.ttlCount > 0) this.#marks.write(performance.now());
    }, MARK_PERIOD_MS);
  }

  /** It leads no more. */
  end(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Up to `limit` containers that lost their last child this long ago, or before. */
  emptyContainers(limit: number, emptyMs: number): readonly NodeRef[] {
    const nowMs = performance.now();
    return this.#state.emptyContainers(limit, (pzxid) => this.#timeline.ageMs(pzxid, nowMs) >= emptyMs);
  }

  expiredTtl(limit: number): readonly ExpiredNodeAnswer[] {
    const nowMs = performance.now();
    return this.#state.expiredTtl({ nowMs, ageMs: (mzxid) => this.#timeline.ageMs(mzxid, nowMs) }, limit);
  }
}

/**
 * Removes a node unless it is another by now. Not a reap: that goes by the time of the log, and so
 * refuses to remove anything while the clocks are behind the log.
 */
export function deleteUnchanged({ path, czxid, mzxid }: ExpiredNodeAnswer): TransactionCommand {
  return {
    kind: 'transaction',
    compares: [
      { path, operator: '=', target: 'czxid', operand: czxid },
      { path, operator: '=', target: 'mzxid', operand: mzxid },
    ],
    then: [{ kind: 'delete', path, expectedVersion: -1 }],
    else: [],
  };
}
