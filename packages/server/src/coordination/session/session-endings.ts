import type { Zxid } from '@zkl/consensus';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, type NodeRef } from '@zkl/wire';
import type { ProposalRefusal, ProposalReply } from '../../base/proposal.js';
import { SessionMap } from './session-map.js';

export type Propose = (operation: Uint8Array, done: (reply: ProposalReply) => void) => void;

/** What the endings need of the rest of the server. */
export interface SessionEndingsDependencies {
  readonly state: Pick<ZnodeStateMachine, 'session' | 'sessions' | 'newestEphemerals' | 'namedReaps'>;
  readonly propose: Propose;
  /** From now on nobody may be told that this session is alive. */
  readonly onEnding: (session: Zxid) => void;
  /** Ephemerals that go together with their session, in its zxid, at most. */
  readonly togetherMax: number;
  /** Whether every server that may lead next would go on with an ending that was begun. */
  readonly mayStep: () => boolean;
}

interface Write {
  readonly operation: Uint8Array;
  readonly done: (reply: ProposalReply) => void;
}

interface Ending {
  readonly session: Zxid;
  /** Those that name the session, in the order in which they came: the one that ends it first. */
  readonly writes: Write[];
  isNoted: boolean;
}

/** Ephemerals that are removed in one step, and how soon a step is tried again that was refused. */
const STEP_MAX = 500;
const RETRY_MS = 20;
/**
 * Writes that wait for the ends of their sessions, at most, and how late those above it are
 * answered.
 */
const HELD_BYTES_MAX = 16 * 1024 * 1024;
const HELD_WRITES_MAX = 10_000;
const OVERFLOW_MS = 100;

/**
 * Ends sessions that own very many ephemerals, in steps between which others are served. This is
 * the leader's, with commands that every release knows:
 *
 * 1. Writes in the name of the session wait from now on, and its touches are refused. No write is
 *    refused here: it may be the retry of one that was applied.
 * 2. It is noted in the log that the session ends. Should this leader be lost, the next one goes
 * on.
 * 3. The ephemerals go, the last made first: what somebody made under a lock goes before the lock.
 * 4. The last of them go with the session, in one zxid, by the write that was to end it. Then the
 *    writes that waited are proposed, and the state machine answers them.
 */
export class SessionEndings {
  readonly #dependencies: SessionEndingsDependencies;
  readonly #endings = new SessionMap<Ending>();
  /** Counts the times of leading. */
  #term = 0;
  #leading = false;
  #heldBytes = 0;
  #heldWrites = 0;

  constructor(dependencies: SessionEndingsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Sessions that are being ended. */
  get size(): number {
    return this.#endings.size;
  }

  /**
   * Leading begins: what an earlier leader began to end is ended. All that it has noted is applied
   * here.
   */
  begin(): void {
    if (this.#leading) return;
    this.#leading = true;
    const { state } = this.#dependencies;
    // One that was begun has many left; of a hundred thousand sessions hardly any has.
    const begun = [...state.sessions()].filter(
      ({ id, ephemerals }) => ephemerals > 0 && state.namedReaps(noteIdOf(id)).length > 0,
    );
    for (const { id } of begun) {
      const operation = encodeCommand({ kind: 'sessionsExpire', sessions: [id] });
      this.#start(id, { operation, done: () => undefined });
    }
  }

  /** Leading ends: nothing of what waits was proposed. */
  end(): void {
    this.#leading = false;
    this.#term += 1;
    const endings = [...this.#endings.values()];
    this.#endings.clear();
    this.#heldBytes = this.#heldWrites = 0;
    for (const { writes } of endings) {
      for (const { done } of writes) done({ kind: 'refused', reason: 'notLeader' });
    }
  }

  /** Takes a write that names a session which is being ended. False for all others. */
  hold(session: Zxid, operation: Uint8Array, done: Write['done']): boolean {
    const ending = this.#endings.get(session);
    if (ending === undefined) return false;
    if (this.#heldBytes + operation.length > HELD_BYTES_MAX || this.#heldWrites >= HELD_WRITES_MAX) {
      setTimeout(() => done({ kind: 'unknown' }), OVERFLOW_MS);
      return true;
    }
    this.#heldBytes += operation.length;
    this.#heldWrites += 1;
    ending.writes.push({ operation, done });
    return true;
  }

  /** Takes a write that ends a session, if the session owns too much to go at once. */
  take(session: Zxid, operation: Uint8Array, done: Write['done']): boolean {
    if (!this.#leading) return false;
    if (this.hold(session, operation, done)) return true;
    const { state, togetherMax, mayStep } = this.#dependencies;
    if ((state.session(session)?.ephemerals ?? 0) <= togetherMax || !mayStep()) return false;
    this.#start(session, { operation, done });
    return true;
  }

  #start(session: Zxid, last: Write): void {
    const ending: Ending = { session, writes: [last], isNoted: false };
    this.#endings.set(session, ending);
    this.#dependencies.onEnding(session);
    const writeId = { clientId: noteIdOf(session), requestId: 1, answeredThrough: 0 };
    this.#persist(encodeCommand({ kind: 'reap', nodes: [] }, { writeId }), ({ kind }) => {
      // It is refused when too many clients are remembered. What nobody else would go on with goes
      // at once.
      ending.isNoted = kind === 'reaped';
      this.#goOn(ending);
    });
  }

  /** Proposes it until it is in the log, or this server leads no more. */
  #persist(operation: Uint8Array, done: (result: Result) => void): void {
    const term = this.#term;
    this.#dependencies.propose(operation, (reply) => {
      if (term !== this.#term) return;
      if (reply.kind === 'applied') done(reply.result);
      else if (reply.kind === 'refused' && isPassing(reply.reason)) {
        setTimeout(() => {
          if (term === this.#term) this.#persist(operation, done);
        }, RETRY_MS);
      }
      // Else the lead is lost, and `end` is about to be called.
    });
  }

  #goOn(ending: Ending, newest?: Iterator<NodeRef>): void {
    if (this.#endings.get(ending.session) !== ending) return;
    const { state, togetherMax } = this.#dependencies;
    const excess = (state.session(ending.session)?.ephemerals ?? 0) - togetherMax;
    if (excess <= 0 || !ending.isNoted) this.#finish(ending);
    else this.#step(ending, newest ?? state.newestEphemerals(ending.session), Math.min(excess, STEP_MAX, togetherMax));
  }

  #step(ending: Ending, newest: Iterator<NodeRef>, count: number): void {
    const nodes = takeFrom(newest, count);
    let left = nodes.length;
    // What was made since the list was begun: a list of now has it.
    if (left === 0) setImmediate(() => this.#goOn(ending));
    for (const node of nodes) {
      this.#persist(deleteIfSame(node), () => {
        left -= 1;
        // Others have their turn first.
        if (left === 0) setImmediate(() => this.#goOn(ending, newest));
      });
    }
  }

  /**
   * The session goes with what is left of it; then whoever waited has an answer. If the write is
   * not taken (OUT_OF_ORDER, say), its client sends it again, or the session's timeout ends it.
   */
  #finish(ending: Ending): void {
    const { propose } = this.#dependencies;
    // From here on `end` knows nothing of it: it may be applied.
    const last = ending.writes.shift()!;
    const term = this.#term;
    propose(last.operation, (reply) => {
      const isCurrent = term === this.#term;
      if (isCurrent && reply.kind === 'refused' && isPassing(reply.reason)) {
        ending.writes.unshift(last);
        setTimeout(() => this.#goOn(ending), RETRY_MS);
        return;
      }
      if (isCurrent && reply.kind === 'applied') this.#release(ending);
      last.done(reply);
    });
  }

  #release({ session, writes }: Ending): void {
    this.#endings.delete(session);
    for (const { operation, done } of writes) {
      this.#heldBytes -= operation.length;
      this.#heldWrites -= 1;
      this.#dependencies.propose(operation, done);
    }
  }
}

/** Refusals of a leader that goes on leading. */
function isPassing(reason: ProposalRefusal): boolean {
  return reason === 'overloaded' || reason === 'diskFull';
}

function takeFrom(nodes: Iterator<NodeRef>, limit: number): NodeRef[] {
  const taken: NodeRef[] = [];
  while (taken.length < limit) {
    const next = nodes.next();
    if (next.done === true) break;
    taken.push(next.value);
  }
  return taken;
}

/** Another node may have taken the path meanwhile. */
function deleteIfSame({ path, czxid }: NodeRef): Uint8Array {
  return encodeCommand({
    kind: 'transaction',
    compares: [{ path, operator: '=', target: 'czxid', operand: czxid }],
    then: [{ kind: 'delete', path, expectedVersion: -1 }],
    else: [],
  });
}

/**
 * In whose name it is noted that a session ends: each is a client of its own, and is forgotten
 * after ten minutes. See TimeMarks.
 */
function noteIdOf({ epoch, counter }: Zxid): string {
  return `\u0001ending-${epoch}-${counter}`;
}
