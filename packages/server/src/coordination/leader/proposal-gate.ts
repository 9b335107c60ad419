import { CommandReader, encodeCommand, HAS_SESSION, KIND_MASK, KIND_SESSION_CLOSE, tagOf } from '@zkl/wire';
import type { LevelGate } from '../../replica/levels/level-gate.js';
import type { DataBound } from './data-bound.js';
import type { Propose, SessionEndings } from '../session/session-endings.js';

/** What the gate needs of the rest of the server. */
export interface ProposalGateDependencies {
  /** Proposes a write, if this server leads. */
  readonly propose: Propose;
  readonly endings: Pick<SessionEndings, 'size' | 'hold' | 'take'>;
  readonly bound: Pick<DataBound, 'refuses'>;
  readonly isLeading: () => boolean;
  readonly levelGate: Pick<LevelGate, 'refusal'>;
  /** Whether it leads, and has applied all that was committed before. */
  readonly isCaughtUp: () => boolean;
}

const NOTHING = encodeCommand({ kind: 'reap', nodes: [] });

/**
 * The way of every write of a client into the log, whichever server it came to. What the leader
 * decides about a write is decided here, before it is proposed: the state machines of all releases
 * must make the same of what is in the log.
 */
export class ProposalGate {
  readonly #dependencies: ProposalGateDependencies;
  readonly #reader = new CommandReader();
  #refused: { readonly operation: Uint8Array; readonly done: Parameters<Propose>[1] }[] = [];

  constructor(dependencies: ProposalGateDependencies) {
    this.#dependencies = dependencies;
  }

  readonly propose: Propose = (operation, done) => {
    const { propose, bound, isLeading, levelGate, isCaughtUp } = this.#dependencies;
    if (levelGate.refusal(operation[0]) !== undefined) {
      // Who has not applied all yet may know a lower level than the cluster has.
      const reason = isCaughtUp() ? 'levelTooLow' : 'notLeader';
      queueMicrotask(() => done({ kind: 'refused', reason }));
      return;
    }
    if (this.#isHeld(operation, done)) return;
    if (isLeading() && bound.refuses(operation)) this.#refuseLater(operation, done);
    else propose(operation, done);
  };

  /**
   * An earlier try of the same write may be under way. So it is refused behind a write that does
   * nothing: what was proposed before that is applied then, and known by its write id.
   */
  #refuseLater(operation: Uint8Array, done: Parameters<Propose>[1]): void {
    if (this.#refused.push({ operation, done }) === 1) setImmediate(() => this.#refuseAll());
  }

  #refuseAll(): void {
    const { propose, bound } = this.#dependencies;
    const refused = this.#refused;
    this.#refused = [];
    propose(NOTHING, (reply) => {
      for (const { operation, done } of refused) {
        if (reply.kind !== 'applied') done(reply);
        else if (bound.refuses(operation)) done({ kind: 'refused', reason: 'memoryFull' });
        else propose(operation, done);
      }
    });
  }

  /** Whether it waits for the end of its session, or is that end and takes longer. */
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
