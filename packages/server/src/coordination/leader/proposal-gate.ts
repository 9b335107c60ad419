import { CommandReader, encodeCommand, HAS_SESSION, KIND_MASK, KIND_SESSION_CLOSE, tagOf } from '@zkl/wire';
import { hasImplicitMarker } from '@zkl/wire/internal';
import type { ProposalRefusal } from '../../base/proposal-reply.ts';
import type { LevelGate } from '../../replica/feature-levels/level-gate.ts';
import type { DataLimit } from './data-limit.ts';
import type { Propose, SessionEndings } from '../session/stepwise-session-close.ts';
import { WaitingWrites, type Offer } from './writes-awaiting-space.ts';

/** The components that `ProposalGate` consults before it proposes a write. */
export interface ProposalGateDependencies {
  /** Proposes a write to the log. The proposal is rejected unless this server is the leader. */
  readonly propose: Propose;
  readonly endings: Pick<SessionEndings, 'size' | 'hold' | 'take'>;
  readonly dataLimit: Pick<DataLimit, 'check' | 'whilePending'>;
  readonly isLeading: () => boolean;
  /** Whether this server loads a snapshot, and has no znodes. It can be elected meanwhile. */
  readonly isLoading: () => boolean;
  readonly levelGate: Pick<LevelGate, 'refusal'>;
  /** Whether a new cluster is about to reach the feature level of implicit containers. */
  readonly awaitsImplicitContainers?: () => boolean;
  /** Whether this server is the leader and has applied everything committed by earlier leaders. */
  readonly isCaughtUp: () => boolean;
}

/** A write that takes a zxid and changes nothing. */
export const NO_OP = encodeCommand({ kind: 'reap', nodes: [] });

/**
 * This directory holds the decisions that only the leader makes about client writes. Servers of
 * different releases and memory sizes must apply the log identically, so a check that depends on
 * either cannot run in the state machine. It has to run before the write is proposed.
 *
 * Every client write passes through this gate, whichever server received it. The gate checks the
 * feature level, holds back writes of sessions that are ending, and enforces the data size limit.
 */
export class ProposalGate {
  readonly #dependencies: ProposalGateDependencies;
  readonly #reader = new CommandReader();
  readonly #waiting: WaitingWrites;

  constructor(dependencies: ProposalGateDependencies) {
    this.#dependencies = dependencies;
    this.#waiting = new WaitingWrites(this.#offer, (done) => dependencies.propose(NO_OP, done));
  }

  readonly propose: Propose = (operation, done) => {
    const reason = this.#refusalOf(operation);
    if (reason === undefined) this.#waiting.submit(operation, done);
    else queueMicrotask(() => done({ kind: 'refused', reason }));
  };

  #refusalOf(operation: Uint8Array): ProposalRefusal | undefined {
    const { isLeading, isLoading, levelGate, isCaughtUp, awaitsImplicitContainers } = this.#dependencies;
    // A server that has not caught up may see an outdated feature level, so let the write retry.
    if (levelGate.refusal(operation[0]) !== undefined) return isCaughtUp() ? 'levelTooLow' : 'notLeader';
    // The data size limit and the batching of joins read znodes. The sender retries the write.
    if (isLoading()) return isLeading() ? 'overloaded' : 'notLeader';
    // The marker would be ignored, and a value at the cluster's first lock would be deleted.
    if (awaitsImplicitContainers?.() === true && hasImplicitMarker(this.#reader, operation)) return 'overloaded';
    return undefined;
  }

  readonly #offer: Offer = (operation, done, isDrained) => {
    const { propose, dataLimit, isLeading } = this.#dependencies;
    if (this.#isHeld(operation, done)) return 'fits';
    if (!isLeading()) {
      propose(operation, done);
      return 'fits';
    }
    const fit = dataLimit.check(operation, isDrained);
    if (fit === 'fits') propose(operation, dataLimit.whilePending(done));
    return fit;
  };

  /**
   * Returns true if `SessionEndings` takes over the write: either its session is ending, or it
   * closes a session with so many ephemeral znodes that they must be deleted in steps.
   */
  #isHeld(operation: Uint8Array, done: Parameters<Propose>[1]): boolean {
    const { endings } = this.#dependencies;
    const tag = tagOf(operation);
    if ((tag & HAS_SESSION) === 0) return false;
    const isClose = (tag & KIND_MASK) === KIND_SESSION_CLOSE;
    if (!isClose && endings.size === 0) return false;
    const reader = this.#reader;
    if (!reader.read(operation, 0, operation.length)) return false;
    const session = { epoch: reader.sessionEpoch, counter: reader.sessionCounter };
    return isClose ? endings.take(session, operation, done) : endings.hold(session, operation, done);
  }
}
