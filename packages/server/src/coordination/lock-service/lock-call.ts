import type { Zxid } from '@zkl/consensus';
import { encodeCommand, type Command, type ReadSteps, type Result, type ZnodeStateMachine } from '@zkl/state-machine';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { NEEDS } from '../../security/auth/required-rights.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import type { Entry, LockQueues } from '../lock-queue/lock-queues.ts';
import { admitWrite } from '../request/admit-write.ts';
import { deadlineOf } from '../request/deadline.ts';
import { noLeader } from '../request/leader-wait.ts';
import { awaitRead } from '../request/read-path.ts';
import { WriteCompletion } from '../request/write-completion.ts';
import { submitWrite } from '../request/write-path.ts';
import type { SessionStreamDependencies } from '../stream/stream-dependencies.ts';
import { admitWatch } from '../watch/open-watch.ts';

/** The server components that serve `LockService`. */
export interface LockDependencies extends SessionStreamDependencies {
  readonly requestTimeoutMs: number;
}

/** Ends a call of `LockService` with a failure. */
export class LockError extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.code);
    this.failure = failure;
  }
}

/** Throws the failure, if there is one. */
export function failIf(failure: Failure | undefined): void {
  if (failure !== undefined) throw new LockError(failure);
}

/** What a step counts towards the limit on bytes in flight, in addition to its write. */
const STEP_BYTES = 1_024;
const STEP_TIMEOUT_MS_MIN = 500;

/**
 * The steps of one call of `LockService`. Each has the grants, limits and audit of a request that
 * the client could have sent itself, and rejects with a `LockError`.
 */
export class LockCall {
  readonly state: ZnodeStateMachine;
  readonly queues: LockQueues;
  /** These times are on the `performance.now()` clock. */
  readonly arrivedAtMs: number = performance.now();
  readonly deadlineMs: number;
  readonly method: string;
  /** Whether the steps are admitted even if the server has reached its limits on requests. */
  hasPriority: boolean = false;
  readonly #clientOf: () => Client;
  readonly #dependencies: LockDependencies;
  #lastWrite: Zxid | undefined;
  #stepTimeoutMs: number;
  #isCancelled = false;
  #wake: (() => void) | undefined;

  /** @param timeoutMs - The time within which the call must end. */
  constructor(dependencies: LockDependencies, method: string, clientOf: () => Client, timeoutMs: number) {
    this.#dependencies = dependencies;
    this.state = dependencies.state;
    this.queues = dependencies.queues;
    this.method = method;
    this.#stepTimeoutMs = dependencies.requestTimeoutMs;
    this.#clientOf = clientOf;
    this.deadlineMs = deadlineOf(undefined, timeoutMs);
  }

  /** Looked up for each step, because an owner that holds nothing may be forgotten in between. */
  get client(): Client {
    return this.#clientOf();
  }

  /**
   * Ends a wait, and fails the next read or heartbeat. A write continues, so that its outcome is
   * audited.
   */
  cancel(): void {
    this.#isCancelled = true;
    this.#wake?.();
  }

  /** Checks the caller's current right to contend for a lock. */
  authorize(lock: string): void {
    failIf(this.client.permit?.check({ ...NEEDS.lease, method: this.method }, lock));
  }

  /** Makes later steps fail early enough for the client to save this session on another server. */
  limitStepsFor(session: Zxid): void {
    const timeoutMs = this.state.session(session)?.timeoutMs ?? Infinity;
    this.#stepTimeoutMs = Math.min(this.#stepTimeoutMs, Math.max(STEP_TIMEOUT_MS_MIN, timeoutMs / 4));
  }

  /** Reads a state that includes this call's writes. */
  read<T>(linearizable: boolean, read: () => T | ReadSteps<T>): Promise<T> {
    this.failIfEnded();
    return this.readEvenIfEnded(linearizable, read);
  }

  /** The same, for cleaning up after a call whose client has gone. */
  readEvenIfEnded<T>(linearizable: boolean, read: () => T | ReadSteps<T>): Promise<T> {
    // Owners take turns at reading, so this keeps a holder from queueing behind its own waiters.
    const owner = this.hasPriority ? this.queues : this.client.owner;
    return this.#step(0, (deadlineMs, done) =>
      awaitRead(this.#dependencies, { read, owner, linearizable, atLeast: this.#lastWrite, deadlineMs }, done),
    );
  }

  /** Resolves with undefined if the session has ended. */
  write(command: Command, session?: Zxid): Promise<Result | undefined> {
    const dependencies = this.#dependencies;
    const encoded = encodeCommand(command, { session });
    return this.#step(encoded.length, (deadlineMs, done) => {
      const operation = admitWrite(dependencies, encoded, this.client);
      if ('code' in operation) return done(operation);
      const completion = new WriteCompletion(dependencies.replicatedLimits, this.client, encoded, operation);
      return submitWrite(dependencies, { operation, hasWriteId: false, deadlineMs }, (reply) => {
        const result = completion.finishReply(reply);
        this.#lastWrite = result.zxid ?? this.#lastWrite;
        if ('code' in result) done(result.code === 'SESSION_EXPIRED' ? undefined : result);
        else done(undefined, result);
      });
    });
  }

  /** Restarts a session's timeout, and resolves with it. Undefined if the session is ending. */
  async heartbeat(session: Zxid): Promise<number | undefined> {
    this.failIfEnded();
    const { permit } = this.client;
    const storedMs = this.state.session(session)?.timeoutMs;
    if (storedMs === undefined) return undefined;
    failIf(permit?.checkHeartbeat(this.method, storedMs));
    this.limitStepsFor(session);
    const isAlive = await this.#step<boolean>(0, (deadlineMs, done) => {
      const cancel = this.#dependencies.toucher.touch({ session, attachment: 0 }, 0, (outcome) => {
        clearTimeout(timer);
        done(outcome === 'overloaded' ? rejected('THROTTLED') : undefined, outcome === 'alive');
      });
      const timer = setTimeout(
        () => {
          cancel();
          done(noLeader(this.#dependencies));
        },
        Math.max(1, deadlineMs - performance.now()),
      );
    });
    return isAlive ? (permit?.reportedTimeoutMs(storedMs) ?? storedMs) : undefined;
  }

  /**
   * Waits until an entry is first or deleted, or until `untilMs`. It may return early. The wait
   * counts as a watch and not as a request in flight, so waiters cannot keep a release out.
   */
  async untilTurn(lock: string, { name, czxid }: Entry, untilMs: number): Promise<void> {
    this.failIfEnded();
    const wake = (): void => this.#wake?.();
    const release = admitWatch(lock, this.client, wake);
    if ('code' in release) throw new LockError(release);
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    const timer = setTimeout(wake, Math.max(1, Math.ceil(untilMs - performance.now())));
    const unsubscribe = this.#dependencies.view.onChange(wake);
    const waiter = { lock, name, czxid, onTurn: wake };
    if (!this.#dependencies.slices.isLoading() && this.queues.add(waiter)) await woken;
    this.queues.remove(waiter);
    unsubscribe();
    clearTimeout(timer);
    release();
  }

  /** Throws if the client has gone, or this server is stopping. */
  failIfEnded(): void {
    failIf(this.#isCancelled ? rejected('CANCELLED') : this.#dependencies.view.closed);
  }

  #step<T>(
    bytes: number,
    begin: (deadlineMs: number, done: (failure: Failure | undefined, value?: T) => void) => unknown,
  ): Promise<T> {
    const { admission } = this.#dependencies;
    const { owner, permit } = this.client;
    return new Promise((resolve, reject) => {
      const nowMs = performance.now();
      if (nowMs >= this.deadlineMs) failIf(rejected('REQUEST_TIMEOUT'));
      const exceeded = admission.enter(STEP_BYTES + bytes, owner, this.hasPriority);
      failIf(exceeded && owner.refuse(exceeded, permit));
      begin(Math.min(this.deadlineMs, nowMs + this.#stepTimeoutMs), (failure, value) => {
        admission.leave(STEP_BYTES + bytes, owner);
        if (failure === undefined) resolve(value as T);
        else reject(new LockError(failure));
      });
    });
  }
}
