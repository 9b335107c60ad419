import type { Zxid } from '@zkl/consensus';
import { decodeResult, zxidOfSetResult, type ErrorCode, type Result } from '@zkl/wire';
import type { ForwardReply } from '../../peer/messages/forward-reply.ts';
import type { ProposalRefusal, ProposalReply } from '../../base/proposal-reply.ts';
import type { WritePathDependencies } from '../request/write-path.ts';
import { afterRefusal, leaderForWrites, Backoff, RETRY_NEEDS_ID, type AfterRefusal } from '../request/write-retry.ts';
import { WriteSender } from '../request/write-window.ts';
import type { StreamWrite } from './stream-write.ts';

/** The server components that carry a stream's writes to the leader. */
type WritePipelineDependencies = Pick<WritePathDependencies, 'assert' | 'view' | 'window' | 'propose' | 'forward'>;

/** Delay before writes are resent that a server rejected because it is not the leader. */
const RETRY_MS = 10;

/**
 * Sends one stream's writes to the leader without waiting for earlier results, and preserves their
 * order across a leader change. For example:
 *
 * 1. Writes A, B and C are in flight when the leader fails.
 * 2. A may have been applied, B was lost, and C reaches the new leader.
 * 3. The exactly-once table rejects C with OUT_OF_ORDER, because B has not been applied.
 * 4. Once no attempt is in flight, all writes without a result are resent in order. A gets its
 *    original result, then B and C are applied. New writes queue behind them in the meantime.
 */
export class WritePipeline {
  readonly #dependencies: WritePipelineDependencies;
  readonly #onDone: () => void;
  /** The writes in request order, starting with the oldest one that has not completed. */
  #writes: StreamWrite[] = [];
  readonly #sender: WriteSender<StreamWrite>;
  /** Includes the writes that wait for the window. */
  #inFlight = 0;
  /** True while some writes wait to be sent or resent. New writes must queue behind them. */
  #holding = false;
  /** Incremented on a leader change, so that late responses to earlier attempts are ignored. */
  #round = 0;
  #leader = 0;
  #epoch = 0;
  #timer: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff();
  #ended = false;

  constructor(dependencies: WritePipelineDependencies, onDone: () => void) {
    this.#dependencies = dependencies;
    this.#onDone = onDone;
    this.#sender = new WriteSender(dependencies.window, dependencies.assert, (write) => this.#transmit(write));
  }

  /** True while writes are waiting because this server knows no leader. */
  get stalled(): boolean {
    return this.#holding && leaderForWrites(this.#dependencies.view) === undefined;
  }

  submit(write: StreamWrite): void {
    this.#writes.push(write);
    if (this.#holding) return;
    if (!this.#dependencies.assert(this.#writes.at(-2)?.state !== 'waiting', 'writes are sent in order')) return;
    if (this.#inFlight === 0) this.#recordLeader();
    this.#send(write);
  }

  /**
   * Handles a change of the cluster view. If the leader or the epoch changed, the attempts in
   * flight are abandoned with an unknown outcome. Those with a write id are then retried.
   */
  onView(): void {
    const { leaderId, epoch } = this.#dependencies.view;
    if (this.#inFlight > 0 && (leaderId !== this.#leader || epoch !== this.#epoch)) {
      this.#round += 1;
      this.#inFlight = 0;
      this.#sender.takeBacklog();
      for (const write of this.#writes) if (write.state === 'inFlight') this.#onUnknown(write);
      this.#dropDone();
      this.#onDone();
    }
    this.#resend();
  }

  /** Stops the pipeline: no more writes are sent, and responses still in flight are ignored. */
  end(): void {
    this.#ended = true;
    this.#round += 1;
    this.#sender.takeBacklog();
    clearTimeout(this.#timer);
    this.#writes = [];
  }

  #recordLeader(): void {
    this.#leader = this.#dependencies.view.leaderId;
    this.#epoch = this.#dependencies.view.epoch;
  }

  #send(write: StreamWrite): void {
    if (!this.#dependencies.assert(write.hasWriteId || !write.mayBeApplied, RETRY_NEEDS_ID)) return;
    if (leaderForWrites(this.#dependencies.view) === undefined) {
      this.#holding = true;
      return;
    }
    write.state = 'inFlight';
    this.#inFlight += 1;
    this.#sender.submit(write);
  }

  #transmit(write: StreamWrite): void {
    const target = leaderForWrites(this.#dependencies.view);
    const round = this.#round;
    if (target === undefined) {
      // The leader was lost while this write waited for the window.
      this.#sender.onResponse(write, false);
      this.#onNoResult(write, { kind: 'refused', reason: 'notLeader' });
    } else if (target === 0) {
      this.#dependencies.propose(write.operation, (reply) => this.#onReply(write, round, reply));
    } else this.#dependencies.forward(target, write.operation, (reply) => this.#onReply(write, round, reply));
  }

  #onReply(write: StreamWrite, round: number, reply: ProposalReply | ForwardReply): void {
    if (reply.kind === 'refused' || reply.kind === 'unknown') {
      this.#sender.onResponse(write, false);
      if (round === this.#round) this.#onNoResult(write, reply);
      return;
    }
    this.#dependencies.window.respond(write.operation, reply.result, () => {
      this.#sender.onResponse(write, true);
      if (round !== this.#round) return;
      if (reply.kind === 'applied') this.#onResult(write, reply.result);
      else this.#onForwarded(write, reply.result);
    });
  }

  /**
   * Handles the leader's encoded result. The most common one, a successful `set`, is passed on to
   * the client without decoding more than its zxid.
   */
  #onForwarded(write: StreamWrite, answer: Uint8Array): void {
    const zxid = zxidOfSetResult(answer);
    if (zxid !== undefined) {
      this.#endAttempt(write);
      write.result = answer;
      this.#succeed(write, zxid);
      this.#settle();
      return;
    }
    const result = decodeResult(answer);
    if (result === undefined) this.#onUnreadable(write);
    else this.#onResult(write, result, answer);
  }

  #onResult(write: StreamWrite, result: Result, encoded?: Uint8Array): void {
    this.#endAttempt(write);
    // OUT_OF_ORDER is expected if an earlier write is still pending: resend this one after it.
    // Otherwise the client itself skipped a write, and must receive the error.
    const tooEarly = write.ordered && result.kind === 'error' && result.code === 'OUT_OF_ORDER';
    if (tooEarly && this.#followsUnanswered(write)) {
      write.state = 'waiting';
      this.#holding = true;
    } else {
      write.setResult(result, encoded);
      this.#succeed(write, result.zxid);
    }
    this.#settle();
  }

  #endAttempt(write: StreamWrite): void {
    this.#dependencies.assert(write.state === 'inFlight' && this.#inFlight > 0, 'an attempt of a write ends once');
    this.#inFlight -= 1;
  }

  #succeed(write: StreamWrite, zxid: Zxid): void {
    write.zxid = zxid;
    write.state = 'done';
    this.#backoff.reset();
  }

  #onUnreadable(write: StreamWrite): void {
    this.#endAttempt(write);
    this.#fail(write, 'SYSTEM_ERROR', true);
    this.#settle();
  }

  #onNoResult(write: StreamWrite, reply: { kind: 'refused'; reason: ProposalRefusal } | { kind: 'unknown' }): void {
    this.#endAttempt(write);
    if (reply.kind === 'unknown') this.#onUnknown(write);
    else this.#onRefused(write, afterRefusal(reply.reason, write.mayBeApplied));
    this.#settle();
  }

  #onRefused(write: StreamWrite, next: AfterRefusal): void {
    if (typeof next === 'object') {
      if (next.isCertain) write.mayBeApplied = false;
      return this.#fail(write, next.code, false);
    }
    write.state = 'waiting';
    this.#holding = true;
    this.#timer ??= setTimeout(
      () => {
        this.#timer = undefined;
        this.#resend();
      },
      next === 'pause' ? this.#backoff.next() : RETRY_MS,
    );
  }

  #onUnknown(write: StreamWrite): void {
    write.mayBeApplied = true;
    if (write.hasWriteId) {
      write.state = 'waiting';
      this.#holding = true;
    } else this.#fail(write, 'OUTCOME_UNKNOWN', true);
  }

  #fail(write: StreamWrite, code: ErrorCode, mayBeApplied: boolean): void {
    write.failure = code;
    write.mayBeApplied ||= mayBeApplied;
    write.state = 'done';
  }

  #followsUnanswered(write: StreamWrite): boolean {
    for (const before of this.#writes) {
      if (before === write) return false;
      if (before.state !== 'done') return true;
    }
    return false;
  }

  #settle(): void {
    if (this.#holding) this.#recallBacklog();
    this.#dropDone();
    this.#onDone();
    this.#resend();
  }

  /** The writes that wait for the window must not overtake one that has to be resent. */
  #recallBacklog(): void {
    for (const write of this.#sender.takeBacklog()) {
      this.#endAttempt(write);
      write.state = 'waiting';
    }
  }

  /** Drops finished writes early, so that V8 does not promote them to the old generation. */
  #dropDone(): void {
    while (this.#writes[0]?.state === 'done') this.#writes.shift()?.audit();
  }

  /** Resends the waiting writes in order, once there is a leader and no attempt is in flight. */
  #resend(): void {
    if (!this.#holding || this.#inFlight > 0 || this.#timer !== undefined || this.#ended) return;
    if (leaderForWrites(this.#dependencies.view) === undefined) return;
    this.#holding = false;
    this.#recordLeader();
    for (const write of [...this.#writes]) {
      if (this.#holding) return;
      if (write.state === 'waiting') this.#send(write);
    }
  }
}
