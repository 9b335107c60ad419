import type { ExpiredNodeAnswer, ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, type NodeRef, type TransactionCommand } from '@zkl/wire';
import { MARK_PERIOD_MS, TimeMarks } from './elapsed-time-marks.ts';
import { ApplyTimes } from './apply-times.ts';

/** The server components needed to track the ages of znodes. */
export interface ZnodeAgesDependencies {
  readonly state: Pick<ZnodeStateMachine, 'appliedZxid' | 'emptyContainers' | 'expiredTtl' | 'namedReaps' | 'ttlCount'>;
  readonly propose: (operation: Uint8Array) => void;
}

/**
 * Tracks the ages of znodes in elapsed time, to find expired TTL znodes and empty containers. Every
 * server does this, because any of them may become the leader.
 */
export class ZnodeAges {
  readonly #state: ZnodeAgesDependencies['state'];
  readonly #timeline = new ApplyTimes();
  readonly #marks: TimeMarks;
  #timer: NodeJS.Timeout | undefined;

  constructor({ state, propose }: ZnodeAgesDependencies) {
    this.#state = state;
    this.#marks = new TimeMarks({
      timeline: this.#timeline,
      namedReaps: (clientId) => state.namedReaps(clientId),
      propose: (writeId) => propose(encodeCommand({ kind: 'reap', nodes: [] }, { writeId })),
    });
  }

  /** Records the current time for the block of writes that was just applied. */
  onApplied(): void {
    this.#timeline.note(this.#state.appliedZxid, performance.now());
  }

  /**
   * Called when this server becomes the leader. Loads the log's time marks and starts writing them.
   */
  begin(): void {
    if (this.#timer !== undefined) return;
    // State restored from a snapshot has no timeline entry yet, so record it as applied by now.
    this.onApplied();
    this.#marks.read(performance.now());
    this.#timer = setInterval(() => {
      if (this.#state.ttlCount > 0) this.#marks.write(performance.now());
    }, MARK_PERIOD_MS);
  }

  /** Called when this server loses leadership. Stops writing time marks. */
  end(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Returns up to `limit` containers whose last child was deleted at least `emptyMs` ago. */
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
 * Builds a transaction that deletes an expired TTL znode unless it was modified or recreated since.
 * The `reap` command is unsuitable: it checks the TTL against the log's wall-clock timestamps, and
 * so deletes nothing while the servers' clocks are behind the log.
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
