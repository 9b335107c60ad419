import type { Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, type NodeRef } from '@zkl/wire';
import type { ProposalReply } from '../../base/proposal-reply.ts';
import { SessionMap } from './session-map.ts';

export type Propose = (operation: Uint8Array, done: (reply: ProposalReply) => void) => void;

/** The server components and settings needed to end a session in several steps. */
export interface SessionEndingsDependencies {
  readonly state: Pick<ZnodeStateMachine, 'session' | 'sessions' | 'newestEphemerals' | 'namedReaps'>;
  readonly propose: Propose;
  /** Called when a session starts to end. Its heartbeats must be rejected from then on. */
  readonly onEnding: (session: Zxid) => void;
  /**
   * Maximum number of ephemeral znodes that are deleted together with their session, in one zxid.
   */
  readonly togetherMax: number;
}

interface Write {
  readonly operation: Uint8Array;
  readonly done: (reply: ProposalReply) => void;
}

interface Ending {
  readonly session: Zxid;
  /** The write that ends the session, followed by the session's held writes in arrival order. */
  readonly writes: Write[];
  /** True once the log has the marker that lets a new leader resume ending this session. */
  hasMarker: boolean;
}

/** Maximum number of ephemeral znodes deleted in one step. */
const STEP_MAX = 500;
/**
 * Delay before a failed proposal is retried. No refusal proves that leadership is lost: a leader
 * that is `leaving` stays if its transfer fails. Only `end` stops the retries.
 */
const RETRY_MS = 20;
/**
 * Limits on the writes held back for sessions that are ending. A write beyond them is reported as
 * having an unknown outcome after `OVERFLOW_MS`, which paces its retries.
 */
const HELD_BYTES_MAX = 16 * 1024 * 1024;
const HELD_WRITES_MAX = 10_000;
const OVERFLOW_MS = 100;

/**
 * Ends sessions that own very many ephemeral znodes in several steps, so that the deletion does not
 * block other clients. It runs on the leader, and uses only commands that every release knows:
 *
 * 1. The session's heartbeats are rejected and its writes are held back. The writes are not
 *    rejected, because any of them may be the retry of a write that was applied.
 * 2. A marker in the log records that the session is ending, so that a new leader can resume.
 * 3. The ephemeral znodes are deleted newest first, so that znodes created under a lock are deleted
 *    before the lock is released.
 * 4. The original close or expire command deletes the rest together with the session, in one zxid.
 *    The held writes are then proposed, and get their results from the state machine.
 */
export class SessionEndings {
  readonly #dependencies: SessionEndingsDependencies;
  readonly #endings = new SessionMap<Ending>();
  /** Incremented when this server loses leadership, so that callbacks from before are ignored. */
  #term = 0;
  #leading = false;
  #heldBytes = 0;
  #heldWrites = 0;

  constructor(dependencies: SessionEndingsDependencies) {
    this.#dependencies = dependencies;
  }

  /** The number of sessions that are currently being ended in steps. */
  get size(): number {
    return this.#endings.size;
  }

  /**
   * Called when this server becomes the leader. Resumes ending the sessions that an earlier leader
   * marked as ending. All of that leader's markers have been applied by this time.
   */
  begin(): void {
    if (this.#leading) return;
    this.#leading = true;
    const { state } = this.#dependencies;
    // Check `ephemerals` first to skip most marker lookups: a half-ended session still owns some.
    const unfinished = [...state.sessions()].filter(
      ({ id, ephemerals }) => ephemerals > 0 && state.namedReaps(markerIdOf(id)).length > 0,
    );
    for (const { id } of unfinished) {
      const operation = encodeCommand({ kind: 'sessionsExpire', sessions: [id] });
      this.#start(id, { operation, done: () => undefined });
    }
  }

  /**
   * Called when this server loses leadership. Held writes were never proposed, so they are
   * rejected.
   */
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

  /** Holds back a write if its session is ending. Returns false if the caller should propose it. */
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

  /**
   * Takes over a write that closes or expires a session, if the session is already ending or owns
   * too many ephemeral znodes for one zxid. Returns false if the caller should propose the write.
   */
  take(session: Zxid, operation: Uint8Array, done: Write['done']): boolean {
    if (!this.#leading) return false;
    if (this.hold(session, operation, done)) return true;
    if (!this.endsInSteps(session)) return false;
    this.#start(session, { operation, done });
    return true;
  }

  /** Whether the session is being ended in steps, or would be if it ended now. */
  endsInSteps(session: Zxid): boolean {
    if (this.#endings.get(session) !== undefined) return true;
    const { state, togetherMax } = this.#dependencies;
    return (state.session(session)?.ephemerals ?? 0) > togetherMax;
  }

  #start(session: Zxid, last: Write): void {
    const ending: Ending = { session, writes: [last], hasMarker: false };
    this.#endings.set(session, ending);
    this.#dependencies.onEnding(session);
    this.#mark(ending);
  }

  #mark(ending: Ending): void {
    if (this.#endings.get(ending.session) !== ending) return;
    const writeId = { clientId: markerIdOf(ending.session), requestId: 1, answeredThrough: 0 };
    this.#dependencies.propose(encodeCommand({ kind: 'reap', nodes: [] }, { writeId }), (reply) => {
      if (reply.kind !== 'applied') {
        setTimeout(() => this.#mark(ending), RETRY_MS);
        return;
      }
      // The marker is rejected if the exactly-once table is full. A new leader could not resume
      // without it, so the session and all its znodes are then deleted in one zxid.
      ending.hasMarker = reply.result.kind === 'reaped';
      this.#continue(ending);
    });
  }

  #continue(ending: Ending, newest?: Iterator<NodeRef>): void {
    if (this.#endings.get(ending.session) !== ending) return;
    const { state, togetherMax } = this.#dependencies;
    const excess = (state.session(ending.session)?.ephemerals ?? 0) - togetherMax;
    if (excess <= 0 || !ending.hasMarker) this.#finish(ending);
    else this.#step(ending, newest ?? state.newestEphemerals(ending.session), Math.min(excess, STEP_MAX, togetherMax));
  }

  /**
   * Deletes the next `count` znodes. After a failure it starts again from the newest one, because
   * deletions that were retried separately could overtake each other.
   */
  #step(ending: Ending, newest: Iterator<NodeRef>, count: number): void {
    const nodes = takeFrom(newest, count);
    // An exhausted iterator misses the znodes created since it started, so it is replaced.
    const rest = nodes.length === 0 ? undefined : newest;
    let hasFailed = false;
    let pending = 1;
    const settle = (): void => {
      pending -= 1;
      if (pending > 0) return;
      if (hasFailed) setTimeout(() => this.#continue(ending), RETRY_MS);
      // Yield to the event loop before the next step, so that other clients are served.
      else setImmediate(() => this.#continue(ending, rest));
    };
    for (const node of nodes) {
      if (hasFailed) break;
      pending += 1;
      this.#dependencies.propose(deleteIfSame(node), ({ kind }) => {
        hasFailed ||= kind !== 'applied';
        settle();
      });
    }
    settle();
  }

  /**
   * Proposes the write that deletes the session and its remaining znodes, then the held writes. If
   * the state machine rejects that write (for example with OUT_OF_ORDER), either the client resends
   * it or the session times out.
   */
  #finish(ending: Ending): void {
    const { propose } = this.#dependencies;
    // Remove the write from the list, so that `end` cannot report it as rejected once it is
    // proposed.
    const last = ending.writes.shift()!;
    const term = this.#term;
    propose(last.operation, (reply) => {
      const isCurrent = term === this.#term;
      if (isCurrent && reply.kind === 'refused') {
        ending.writes.unshift(last);
        setTimeout(() => this.#continue(ending), RETRY_MS);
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

function takeFrom(nodes: Iterator<NodeRef>, limit: number): NodeRef[] {
  const taken: NodeRef[] = [];
  while (taken.length < limit) {
    const next = nodes.next();
    if (next.done === true) break;
    taken.push(next.value);
  }
  return taken;
}

/** Encodes a delete that checks the czxid, because the znode may have been recreated in between. */
function deleteIfSame({ path, czxid }: NodeRef): Uint8Array {
  return encodeCommand({
    kind: 'transaction',
    compares: [{ path, operator: '=', target: 'czxid', operand: czxid }],
    then: [{ kind: 'delete', path, expectedVersion: -1 }],
    else: [],
  });
}

/**
 * The reserved client id under which the marker for an ending session is written. The marker is a
 * no-op whose result the exactly-once table keeps. The table drops an idle id after ten minutes.
 */
function markerIdOf({ epoch, counter }: Zxid): string {
  return `\u0001ending-${epoch}-${counter}`;
}
