import type { RefusalReason, Zxid } from '@zkl/consensus';
import type { ReadSteps } from '@zkl/state-machine';
import type { ClusterView } from '../../replica/cluster-view.ts';
import { LOADING } from '../../base/errors/snapshot-still-loading.ts';
import type { RollbackDetector } from '../rollback/rollback-detector.ts';
import type { GiveUp } from './deadline.ts';
import { readTimedOut, rejected, type Failure } from '../../base/errors/request-failure.ts';
import { LeaderWait, noData, noLeader, type QuorumCheck } from './leader-wait.ts';
import type { ReadSlices } from './read-time-slices.ts';

/** The server components that a read needs in order to wait for sufficiently recent state. */
export interface ReadPathDependencies {
  readonly view: ClusterView;
  readonly readBarrier: (done: (refusal: RefusalReason | undefined) => void) => void;
  readonly whenApplied: (zxid: Zxid, done: () => void) => () => void;
  readonly rollbacks: Pick<RollbackDetector, 'isLost'>;
  readonly quorumReachable: QuorumCheck;
  readonly leaderGraceMs: number;
  readonly slices: ReadSlices;
}

/** A read and its consistency requirements. */
export interface ReadRequest<T> {
  /** Reads the state. It is called once the state is recent enough and reads have time left. */
  readonly read: () => T | ReadSteps<T>;
  /** Owners take turns when reads have to wait for time. */
  readonly owner: unknown;
  /**
   * If true, the read sees every write acknowledged before it started, which takes a quorum check.
   * If false, it sees whatever this server has applied, once it has data.
   */
  readonly linearizable: boolean;
  /** The read waits until this server has applied this zxid, whether or not it is linearizable. */
  readonly atLeast: Zxid | undefined;
  /** The time by which the server must respond, on the `performance.now()` clock. */
  readonly deadlineMs: number;
}

const TOO_MANY_READS = rejected('THROTTLED', {
  message: "The read timed out behind this client's other large reads. Send fewer at a time, and retry.",
});

type Done<T> = (failure: Failure | undefined, result?: T) => void;

/**
 * Waits until this server's state is recent enough, runs the read, and passes its result to `done`.
 * If there is no result by the deadline, `done` gets a failure. It is called once, unless the
 * returned function cancels the read.
 */
export function awaitRead<T>(dependencies: ReadPathDependencies, request: ReadRequest<T>, done: Done<T>): GiveUp {
  const read = new PendingRead(dependencies, request, done);
  read.start();
  return (why) => (why === 'deadline' ? read.expire() : read.finish());
}

class PendingRead<T> {
  readonly #dependencies: ReadPathDependencies;
  readonly #request: ReadRequest<T>;
  readonly #done: Done<T>;
  readonly #leaderWait: LeaderWait;
  #deadline: NodeJS.Timeout | undefined;
  #stopWaiting: (() => void) | undefined;
  #settled = false;
  #phase: 'leader' | 'barrier' | 'data' | 'apply' | 'slice' = 'leader';
  #steps: ReadSteps<T> | undefined;

  constructor(dependencies: ReadPathDependencies, request: ReadRequest<T>, done: Done<T>) {
    this.#dependencies = dependencies;
    this.#request = request;
    this.#done = done;
    this.#leaderWait = new LeaderWait(dependencies.view, dependencies.leaderGraceMs);
  }

  start(): void {
    this.#deadline = setTimeout(() => this.expire(), Math.max(0, this.#request.deadlineMs - performance.now()));
    if (this.#request.linearizable) this.#barrier();
    else this.#awaitData();
  }

  #awaitData(): void {
    const { view } = this.#dependencies;
    if (view.hasData) return this.#awaitApplied();
    if (view.closed !== undefined) return this.#settle(view.closed);
    this.#phase = 'data';
    return this.#leaderWait.begin(
      () => this.#awaitData(),
      () => this.expire(),
    );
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
    if (atLeast === undefined || this.#dependencies.rollbacks.isLost(atLeast)) return this.#read();
    this.#phase = 'apply';
    const stop = this.#dependencies.whenApplied(atLeast, this.#read);
    // After a synchronous callback, the read may already be waiting for a time slice.
    this.#stopWaiting ??= stop;
    return undefined;
  }

  readonly #read = (): void => {
    const { slices } = this.#dependencies;
    this.#phase = 'slice';
    while (!slices.isSpent) {
      const startMs = performance.now();
      const result = this.#steps ?? this.#request.read();
      const step = isSteps(result) ? (this.#steps = result).next() : { done: true as const, value: result };
      slices.charge(performance.now() - startMs);
      if (step.done === true) return this.#settle(undefined, step.value);
    }
    this.#stopWaiting = slices.wait(this.#request.owner, this.#read, this.#steps !== undefined);
    return undefined;
  };

  expire(): void {
    if (this.#phase === 'data') return this.#settle(noData(this.#dependencies));
    if (this.#phase === 'slice') return this.#settle(this.#dependencies.slices.isLoading() ? LOADING : TOO_MANY_READS);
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

  #settle(failure: Failure | undefined, result?: T): void {
    if (this.#settled) return;
    this.finish();
    this.#done(failure, result);
  }

  finish(): void {
    this.#settled = true;
    clearTimeout(this.#deadline);
    this.#leaderWait.cancel();
    this.#stopWaiting?.();
  }
}

function isSteps<T>(result: T | ReadSteps<T>): result is ReadSteps<T> {
  return typeof result === 'object' && result !== null && Symbol.iterator in result && 'next' in result;
}
