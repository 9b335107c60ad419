import type { RefusalReason, Zxid } from '@zkl/consensus';
import type { ClusterView } from '../../replica/cluster-view.js';
import type { RollbackDetector } from '../rollback/rollback-detector.js';
import type { GiveUp } from './deadline.js';
import { readTimedOut, rejected, type Failure } from '../../base/failure.js';
import { LeaderWait, noLeader, type QuorumCheck } from './leader-wait.js';

/** The server components that a read needs in order to wait for sufficiently recent state. */
export interface ReadPathDependencies {
  readonly view: ClusterView;
  readonly readBarrier: (done: (refusal: RefusalReason | undefined) => void) => void;
  readonly whenApplied: (zxid: Zxid, done: () => void) => () => void;
  readonly rollbacks: Pick<RollbackDetector, 'isLost'>;
  readonly quorumReachable: QuorumCheck;
  readonly leaderGraceMs: number;
}

/** The consistency requirements of a read. */
export interface ReadRequest {
  /**
   * If true, the read sees every write acknowledged before it started, which takes a quorum check.
   * If false, it sees whatever this server has applied.
   */
  readonly linearizable: boolean;
  /** The read waits until this server has applied this zxid, whether or not it is linearizable. */
  readonly atLeast: Zxid | undefined;
  /** The time by which the server must respond, on the `performance.now()` clock. */
  readonly deadlineMs: number;
}

/**
 * Waits until this server's state is recent enough for the read, then calls `done(undefined)`. The
 * caller must read the state synchronously in that callback. If the state is not ready by the
 * deadline, `done` gets a failure. It is called once, unless the returned function cancels the
 * wait.
 */
export function awaitRead(
  dependencies: ReadPathDependencies,
  request: ReadRequest,
  done: (failure: Failure | undefined) => void,
): GiveUp {
  const read = new PendingRead(dependencies, request, done);
  read.start();
  return (why) => (why === 'deadline' ? read.expire() : read.finish());
}

class PendingRead {
  readonly #dependencies: ReadPathDependencies;
  readonly #request: ReadRequest;
  readonly #done: (failure: Failure | undefined) => void;
  readonly #leaderWait: LeaderWait;
  #deadline: NodeJS.Timeout | undefined;
  #stopWaitingForApply: (() => void) | undefined;
  #settled = false;
  #phase: 'leader' | 'barrier' | 'apply' = 'leader';

  constructor(dependencies: ReadPathDependencies, request: ReadRequest, done: (failure: Failure | undefined) => void) {
    this.#dependencies = dependencies;
    this.#request = request;
    this.#done = done;
    this.#leaderWait = new LeaderWait(dependencies.view, dependencies.leaderGraceMs);
  }

  start(): void {
    this.#deadline = setTimeout(() => this.expire(), Math.max(0, this.#request.deadlineMs - performance.now()));
    if (this.#request.linearizable) this.#barrier();
    else this.#awaitApplied();
  }

  #barrier(): void {
    if (this.#settled) return;
    if (this.#dependencies.view.stopping) return this.#settle(rejected('SHUTTING_DOWN'));
    this.#phase = 'barrier';
    return this.#dependencies.readBarrier((refusal) => {
      if (this.#settled) return;
      if (refusal === undefined) this.#awaitApplied();
      else this.#onRefused(refusal);
    });
  }

  #onRefused(refusal: RefusalReason): void {
    if (refusal === 'overloaded') return this.#settle(rejected('THROTTLED'));
    this.#phase = 'leader';
    return this.#leaderWait.begin(
      () => this.#barrier(),
      () => this.#settle(noLeader(this.#dependencies)),
    );
  }

  #awaitApplied(): void {
    const { atLeast } = this.#request;
    // A lost zxid is logged, and the read sees the later state, as it does after a restore.
    if (atLeast === undefined || this.#dependencies.rollbacks.isLost(atLeast)) return this.#settle(undefined);
    this.#phase = 'apply';
    this.#stopWaitingForApply = this.#dependencies.whenApplied(atLeast, () => this.#settle(undefined));
    return undefined;
  }

  expire(): void {
    if (this.#phase === 'apply') {
      return this.#settle(
        rejected('NOT_SYNCED', {
          message: 'This server has not yet applied the minimum zxid that the read requires. Retry on another server.',
        }),
      );
    }
    // Without a leader the read barrier is retried constantly, so a barrier in flight at the
    // deadline does not mean that there is a leader. Check the cluster view too.
    if (this.#phase === 'leader' || !this.#dependencies.view.serving) return this.#settle(noLeader(this.#dependencies));
    return this.#settle(
      readTimedOut(
        'REQUEST_TIMEOUT',
        'The linearizable read timed out before a quorum confirmed that this server is up to date. It is safe to retry.',
      ),
    );
  }

  #settle(failure: Failure | undefined): void {
    if (this.#settled) return;
    this.finish();
    this.#done(failure);
  }

  finish(): void {
    this.#settled = true;
    clearTimeout(this.#deadline);
    this.#leaderWait.cancel();
    this.#stopWaitingForApply?.();
  }
}
