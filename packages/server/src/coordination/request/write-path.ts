import type { ServerId, Zxid } from '@zkl/consensus';
import { decodeResult, type Result } from '@zkl/state-machine';
import type { Assert } from '../../base/assert.ts';
import type { ForwardReply } from '../../peer/messages/forward-reply.ts';
import type { ClusterView } from '../../replica/cluster-view.ts';
import type { GiveUp } from './deadline.ts';
import { outcomeUnknown, rejected, type Failure } from '../../base/errors/request-failure.ts';
import { LeaderWait, noLeader, type QuorumCheck } from './leader-wait.ts';
import type { ProposalRefusal, ProposalReply } from '../../base/proposal-reply.ts';
import { afterRefusal, leaderForWrites, Backoff, RETRY_NEEDS_ID } from './write-retry.ts';
import { WriteSender, type WriteWindow } from './write-window.ts';

/** The server components that carry a unary write to the leader. */
export interface WritePathDependencies {
  readonly assert: Assert;
  readonly view: ClusterView;
  readonly window: WriteWindow;
  readonly propose: (operation: Uint8Array, done: (reply: ProposalReply) => void) => void;
  readonly forward: (to: ServerId, operation: Uint8Array, done: (reply: ForwardReply) => void) => void;
  readonly whenApplied: (zxid: Zxid, done: () => void) => () => void;
  readonly quorumReachable: QuorumCheck;
  readonly leaderGraceMs: number;
}

/** A client write. It is encoded once, and every retry sends the same bytes. */
export interface WriteRequest {
  readonly operation: Uint8Array;
  /** True if the write carries a write id, which lets the cluster deduplicate retries. */
  readonly hasWriteId: boolean;
  /** The time by which the server must respond, on the `performance.now()` clock. */
  readonly deadlineMs: number;
}

export type WriteReply =
  | { readonly kind: 'result'; readonly result: Result }
  | { readonly kind: 'failure'; readonly failure: Failure };

/**
 * A client may send a request to any server, but only the leader can order writes, and the leader
 * can change at any moment. This directory admits client requests, retries them across elections
 * until their deadline, and reports whether a failed write may have taken effect.
 *
 * This function sends one write to the leader and calls `done` once, by the deadline. If the
 * returned function cancels the wait, `done` is not called, but the write may still be applied.
 *
 * The result is reported when the write is durable on a quorum and applied both on the leader and
 * on this server, so that a later read on this server sees it. If this server cannot catch up by
 * the deadline, the result is reported anyway, since it is final. A client that must read its write
 * then passes `at_least_zxid`.
 */
export function submitWrite(
  dependencies: WritePathDependencies,
  request: WriteRequest,
  done: (reply: WriteReply) => void,
): GiveUp {
  const write = new PendingWrite(dependencies, request, done);
  write.start();
  return (why) => (why === 'deadline' ? write.expire() : write.finish());
}

class PendingWrite {
  readonly #dependencies: WritePathDependencies;
  readonly #request: WriteRequest;
  readonly #done: (reply: WriteReply) => void;
  readonly #leaderWait: LeaderWait;
  readonly #sender: WriteSender<WriteRequest>;
  #deadline: NodeJS.Timeout | undefined;
  #stopWaitingForApply: (() => void) | undefined;
  #settled = false;
  readonly #backoff = new Backoff();
  #pause: NodeJS.Timeout | undefined;
  /** True while waiting for the window, or backing off because the leader had no capacity. */
  #isFull = false;
  /** True while an attempt has been sent to the leader and its response has not arrived. */
  #inFlight = false;
  /**
   * Set when an attempt ends without a response. The write may then have been applied, even if
   * later attempts are rejected.
   */
  #mayBeApplied = false;
  #result: Result | undefined;

  constructor(dependencies: WritePathDependencies, request: WriteRequest, done: (reply: WriteReply) => void) {
    this.#dependencies = dependencies;
    this.#request = request;
    this.#done = done;
    this.#leaderWait = new LeaderWait(dependencies.view, dependencies.leaderGraceMs);
    this.#sender = new WriteSender(dependencies.window, dependencies.assert, () => this.#send());
  }

  start(): void {
    this.#deadline = setTimeout(() => this.expire(), Math.max(0, this.#request.deadlineMs - performance.now()));
    this.#attempt();
  }

  #attempt(): void {
    if (this.#settled) return;
    if (!this.#dependencies.assert(this.#request.hasWriteId || !this.#mayBeApplied, RETRY_NEEDS_ID)) return;
    this.#isFull = false;
    // Writes to a lost leader may still fill the window, which must not hide a missing quorum.
    if (leaderForWrites(this.#dependencies.view) === undefined) return this.#awaitLeader();
    this.#isFull = true;
    this.#sender.submit(this.#request);
  }

  #send(): void {
    this.#isFull = false;
    const leader = leaderForWrites(this.#dependencies.view);
    if (leader !== undefined) return leader === 0 ? this.#propose() : this.#forward(leader);
    this.#endAttempt(false);
    return this.#awaitLeader();
  }

  #propose(): void {
    this.#inFlight = true;
    this.#dependencies.propose(this.#request.operation, (reply) => {
      this.#endAttempt(reply.kind === 'applied');
      if (reply.kind === 'applied') this.#respond(reply.result);
      else this.#onNoResult(reply);
    });
  }

  #forward(leader: ServerId): void {
    this.#inFlight = true;
    this.#dependencies.forward(leader, this.#request.operation, (reply) => {
      this.#endAttempt(reply.kind === 'result');
      if (reply.kind === 'result') this.#onForwarded(reply.result);
      else this.#onNoResult(reply);
    });
  }

  #endAttempt(isCommitted: boolean): void {
    this.#inFlight = false;
    this.#sender.onResponse(this.#request, isCommitted);
  }

  #onForwarded(bytes: Uint8Array): void {
    if (this.#settled) return;
    const result = decodeResult(bytes);
    if (result === undefined) {
      this.#mayBeApplied = true;
      return this.#fail(
        'SYSTEM_ERROR',
        "This server cannot decode the leader's response, probably because they run different releases. The write may have been applied.",
      );
    }
    this.#result = result;
    this.#stopWaitingForApply = this.#dependencies.whenApplied(result.zxid, () => this.#respond(result));
  }

  #respond(result: Result): void {
    this.#result = result;
    this.#dependencies.window.respond(this.#request.operation, result, () => this.#settle({ kind: 'result', result }));
  }

  #onNoResult(reply: { kind: 'refused'; reason: ProposalRefusal } | { kind: 'unknown' }): void {
    if (this.#settled) return;
    if (reply.kind === 'unknown') {
      this.#mayBeApplied = true;
      // A retry is safe only with a write id, by which the exactly-once table detects a duplicate.
      if (this.#request.hasWriteId) this.#awaitLeader();
      else
        this.#fail(
          'OUTCOME_UNKNOWN',
          'The leader was lost before it responded, so the write may have been applied. It has no write id, so check whether it took effect before retrying.',
        );
      return;
    }
    const next = afterRefusal(reply.reason, this.#mayBeApplied);
    if (typeof next === 'object') {
      if (next.isCertain) this.#mayBeApplied = false;
      return this.#fail(next.code);
    }
    if (next === 'findLeader') return this.#awaitLeader();
    this.#isFull = true;
    this.#pause = setTimeout(() => this.#attempt(), this.#backoff.next());
  }

  #awaitLeader(): void {
    if (this.#dependencies.view.stopping) return this.#fail('SHUTTING_DOWN');
    this.#leaderWait.begin(
      () => this.#attempt(),
      () => this.#failWithoutLeader(),
    );
  }

  expire(): void {
    if (this.#result !== undefined) return this.#settle({ kind: 'result', result: this.#result });
    if (this.#inFlight) {
      this.#mayBeApplied = true;
      return this.#fail('REQUEST_TIMEOUT', 'No quorum acknowledged the write in time. It may still be applied.');
    }
    if (this.#isFull) return this.#fail('THROTTLED');
    return this.#failWithoutLeader();
  }

  #failWithoutLeader(): void {
    const { code, message } = noLeader(this.#dependencies);
    this.#fail(code, message);
  }

  #fail(code: Failure['code'], message?: string): void {
    const { hasWriteId } = this.#request;
    if (!this.#mayBeApplied)
      return this.#settle({ kind: 'failure', failure: rejected(code, message === undefined ? {} : { message }) });
    const known = code === 'REQUEST_TIMEOUT' || code === 'SYSTEM_ERROR';
    const text =
      message ??
      'The leader was lost before it responded, and no new leader was reached in time. The write may have been applied.';
    this.#settle({ kind: 'failure', failure: outcomeUnknown(known ? code : 'OUTCOME_UNKNOWN', hasWriteId, text) });
  }

  #settle(reply: WriteReply): void {
    if (this.#settled) return;
    this.finish();
    this.#done(reply);
  }

  finish(): void {
    this.#settled = true;
    this.#sender.takeBacklog();
    clearTimeout(this.#deadline);
    clearTimeout(this.#pause);
    this.#leaderWait.cancel();
    this.#stopWaitingForApply?.();
  }
}
