// over 400 lines: all that happens to an operation from its call to its end; what could stand alone
// does.
import type { AttachWelcome, ErrorDetail, WatchBatch } from '@zkl/protocol/lean';
import type { ErrorResult, RefusedReply, Reply, StreamOperation } from '@zkl/wire';
import {
  garbledError,
  isOfAnyServer,
  isToldAtOnce,
  refusalError,
  replacedError,
  type Problem,
} from '../errors/call-failure.js';
import type { Garbled, Refusal } from '../channel/channel.js';
import type { CallOptions } from '../api/call-options.js';
import { requireTimeout } from '../options/resolve-options.js';
import type { HistoryChange } from '../cluster/histories.js';
import { PendingCalls } from './pending-calls.js';
import { StreamConnection } from './stream-connection.js';
import {
  abortedError,
  closedError,
  deadlineOf,
  forgottenError,
  historyOf,
  isOfSession,
  overloaded,
  toRefusal,
  UNSUPPORTED,
} from './operation-errors.js';
import { helloOf } from './make-hello.js';
import type { StreamConnectionEvents, PipelineDependencies } from './pipeline-dependencies.js';
import { WriteIdentity } from './write-identity.js';
import { StreamWatches } from './stream-watches.js';
import { ExchangeStream } from './exchange-stream.js';
import { controlOperation, noOperation, Operation, type OperationBody, type ToResult } from './operation.js';
import { OperationQueue } from './operation-queue.js';
import { OperationWriter } from './operation-writer.js';
import { WatchRequests } from './watch-requests.js';
import type { StreamWatch } from './wire-watch.js';
import { sizesOf, valueError } from './write-sizes.js';

/**
 * After a long outage there may be a second between two tries to find a server. A call waits for
 * the next one for this share of its time at most, so that a short call has some tries of its own.
 */
const PAUSE_SHARE_MAX = 1 / 4;

/**
 * The operations of one client, or of one of its sessions, on one session stream: pipelined, in order, and sent again in order on
 * another stream, with the numbers they had, when theirs is lost.
 *
 * What is asked for in one turn of the event loop goes out as one message. There is no timer, no abort controller and no closure for an
 * operation; its promise is the caller's.
 */
export class OperationPipeline implements StreamConnectionEvents {
  readonly #options: PipelineDependencies;
  readonly #connection: StreamConnection;
  readonly #identity = new WriteIdentity();
  readonly #queue: OperationQueue;
  readonly #writer: OperationWriter;
  readonly #callers: PendingCalls;
  readonly #watches = new StreamWatches({
    send: (operation, onReply) => {
      if (!this.isOpen) return;
      // The request that brings the events has said all that it has to say: another one goes on
      // from where each watch is.
      if (this.#watchRequests === undefined || !this.#full) this.#control(operation, onReply);
      else if (operation.kind === 'watch') this.#watchRequests.onAdded();
      else this.#watchRequests.onRemoved();
    },
    want: () => {
      if (!this.isOpen) this.want();
    },
  });
  /** Of a pipeline that has watches alone. */
  readonly #watchRequests: WatchRequests | undefined;
  #flushing = false;
  #full = false;
  #moving = false;
  /**
   * The number of a write that was refused without the log. No write behind it can be applied, so
   * nothing is sent until their replies are read. `held`: the last one that has to go again.
   */
  #gap: { readonly number: number; held?: Operation } | undefined;
  /** What everything rejects with, once the pipeline has ended. */
  #final: ((operation: Operation) => unknown) | undefined;

  constructor(options: PipelineDependencies) {
    this.#options = options;
    const { seen, session } = options;
    this.#connection = new StreamConnection(options, this);
    const { isForWatches } = options;
    // All watches go in one request.
    this.#queue = new OperationQueue({ ...options.options, ...(isForWatches && { readsInFlightMax: Infinity }) });
    this.#watchRequests = isForWatches ? new WatchRequests(() => this.#renewWatches()) : undefined;
    this.#writer = new OperationWriter({
      identity: this.#identity,
      session: session?.id,
      seen: options.options.monotonicReads ? seen : undefined,
    });
    this.#callers = new PendingCalls({
      onDue: (operation) => this.afterInput(() => this.#onDue(operation)),
      onAborted: (operation, signal) => this.#leaveOne(operation, () => abortedError(operation, signal)),
      onNeed: () => this.#keepAlive(),
    });
  }

  /** Whether a stream stands at present. */
  get isOpen(): boolean {
    return this.#connection.open !== undefined;
  }

  /** What stands, or stood last, in the way of a stream. */
  get problem(): Problem | undefined {
    return this.#connection.problem;
  }

  /** Sends an operation; resolves with what `toResult` makes of the reply. */
  call<T>(
    body: OperationBody,
    path: string | undefined,
    bytes: number,
    toResult: ToResult,
    options: CallOptions,
  ): Promise<T> {
    const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, this.#options.options.timeoutMs);
    return new Promise<T>((resolve, reject) => {
      const operation = new Operation(body, path, bytes, toResult, resolve, reject);
      operation.timeoutMs = timeoutMs;
      operation.observed = this.#options.options.observer?.onOperation(operation);
      this.#admit(operation, options.signal);
    });
  }

  /** Puts a watch on the stream, now and after every change of stream, until it is removed. */
  addWatch(watch: StreamWatch): void {
    if (this.#final !== undefined) {
      const error = this.#final(noOperation());
      queueMicrotask(() => watch.onEnd(error));
      return;
    }
    this.#watches.add(watch);
    this.#keepAlive();
  }

  /** Takes a watch off the stream, for good. */
  removeWatch(watch: StreamWatch): void {
    this.#watches.remove(watch);
    this.#keepAlive();
  }

  /** Sends a ping, if a stream stands. */
  ping(number: number): boolean {
    const stream = this.#connection.open;
    stream?.ping(number);
    if (stream !== undefined) this.#connection.armSilence();
    return stream !== undefined;
  }

  /** Runs it once what has arrived meanwhile was looked at, if the process stood still. */
  afterInput(callback: () => void): void {
    const stream = this.#connection.open;
    if (stream === undefined) callback();
    else stream.afterInput(callback);
  }

  /** Makes sure that a stream is being opened. */
  want(): void {
    if (this.#final === undefined) this.#connection.want();
  }

  /** The server to be on has changed. */
  reroute(): void {
    if (this.isOpen && !this.#connection.isWellPlaced) this.#connection.move();
  }

  /** Other data have taken the place of those that were known. Watches are put on a stream anew, and begin with a reset. */
  onHistory(kind: HistoryChange['kind']): void {
    if (this.isOpen) this.#connection.move();
    for (const operation of kind === 'replaced' ? this.#queue.takeBuilding() : []) {
      if (!operation.settled) this.#callers.reject(operation, replacedError(historyOf(operation)));
    }
    // Writes that were sent are sent again, after a restoration, under the numbers that they had.
    if (!this.#queue.hasNumbers) this.#identity.renew();
  }

  /** Ends the pipeline: everything that waits, and everything later, rejects. Idempotent. */
  end(error: (operation: Operation) => unknown = closedError): void {
    if (this.#final !== undefined) return;
    this.#final = error;
    this.#connection.close();
    for (const operation of this.#queue.takeAll()) {
      if (!operation.settled) this.#callers.reject(operation, error(operation));
    }
    this.#watchRequests?.close();
    this.#watches.end(error(noOperation()));
    this.#callers.close();
  }

  // From call to stream.

  #admit(operation: Operation, signal: AbortSignal | undefined): void {
    if (this.#final !== undefined) return this.#callers.refuse(operation, this.#final(operation));
    if (signal?.aborted === true) return this.#callers.refuse(operation, abortedError(operation, signal));
    if (!this.#queue.mayAdd(operation)) return this.#callers.refuse(operation, overloaded(operation));
    this.#queue.add(operation);
    this.#callers.add(operation, signal);
    if (this.#connection.open === undefined) this.#connection.want(operation.timeoutMs * PAUSE_SHARE_MAX);
    else this.#flushLater();
  }

  #flushLater(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#connection.open?.defer(this.#flush);
  }

  /** One message for all that was asked for in this turn, or more when it is much. */
  readonly #flush = (): void => {
    this.#flushing = false;
    let stream = this.#connection.open;
    while (stream !== undefined && !this.#full && !this.#moving && this.#gap === undefined) {
      const message = this.#writer.next(this.#queue, (operation, error) => this.#callers.reject(operation, error));
      if (message.byteLength === 0) break;
      this.#full = !stream.sendOperations(message);
      this.#connection.armSilence();
      stream = this.#connection.open;
    }
  };

  /** An operation of the stream itself. It is not counted among those that wait, and takes its turn like all others. */
  #control(operation: StreamOperation, onReply?: (reply: Reply) => void): void {
    this.#queue.add(controlOperation(operation, onReply));
    this.#flushLater();
  }

  /**
   * Has all watches told from where they are, by a request that takes the place of the one before.
   */
  #renewWatches(): void {
    const { open } = this.#connection;
    if (!(open instanceof ExchangeStream)) return;
    open.breakOff();
    this.#queue.onDown();
    this.#full = false;
    this.#putWatches();
  }

  #putWatches(): void {
    // Watches first: whoever is served on this stream sees no new data before its event. What waits comes after them.
    this.#queue.addFirst(() => this.#watches.putAll());
    this.#watchRequests?.cancel();
    // Answered once every watch has been told of all that there is: then the request ends.
    if (this.#watchRequests?.stay === false && this.#watches.size > 0) this.#control({ kind: 'sync' });
    this.#flushLater();
  }

  // From the stream to the callers.

  hello(attachment?: bigint) {
    return helloOf(this.#options, attachment);
  }

  isAnswered(): boolean {
    return this.#queue.inFlight.first === undefined;
  }

  stays(): boolean {
    return this.#watchRequests?.stay === true;
  }

  onOpen(welcome: AttachWelcome): void {
    const sizes = sizesOf(welcome);
    this.#writer.sizes = this.#watchRequests === undefined ? sizes : { ...sizes, message: Infinity };
    this.#full = this.#moving = this.#flushing = false;
    for (const operation of this.#queue.tooLate(performance.now())) this.#onDue(operation);
    this.#keepAlive();
    this.#options.session?.onAttached(welcome.endsWithConnectionMs);
    this.#putWatches();
  }

  onEvents(batches: readonly WatchBatch[]): void {
    this.#watches.tell(batches);
  }

  onReplies(replies: readonly Reply[]): void {
    const { open, origin } = this.#connection;
    const { seen } = this.#options;
    for (const reply of replies) {
      const held = this.#gap?.held;
      const operation = held === undefined ? this.#queue.inFlight.first : held.next;
      if (operation === undefined) return this.#connection.garbled('There are more replies than operations');
      seen.note(reply.zxid);
      operation.observed?.onReply(reply, origin);
      if (this.#holdsBack(operation, reply)) continue;
      if (reply.kind === 'refused' || reply.kind === 'error') {
        if (!this.#onFailure(operation, reply)) return;
      } else {
        this.#answered(operation);
        this.#callers.deliver(operation, reply, origin);
      }
      // A caller may have ended the pipeline, and a refusal may have ended the stream.
      if (this.#connection.open !== open) return;
    }
    this.#connection.served();
    if (this.#gap !== undefined && this.#gap.held === this.#queue.inFlight.last) {
      if (this.#gap.held !== undefined) return this.#connection.reopen();
      this.#closeGap();
    }
    if (origin.serverId !== 0) this.#learnEpoch();
    if (this.#moving && this.#queue.inFlight.first === undefined) this.#connection.move();
    else if (this.#queue.waiting.first !== undefined) this.#flushLater();
  }

  onPong(number: number): void {
    this.#connection.served();
    this.#options.session?.onPong(number);
  }

  onDrain(): void {
    this.#full = false;
    if (this.#watches.size > 0) this.#watchRequests?.onAnswered();
    this.#flush();
  }

  onNothingApplied(): void {
    this.#queue.onNothingApplied();
  }

  onLost(): void {
    this.#options.session?.onLost();
  }

  onDown(isServed: boolean): void {
    this.#queue.onDown();
    this.#closeGap();
    this.#forgetGivenUp();
    this.#options.session?.onDetached(isServed);
  }

  onRefused(detail: ErrorDetail, address: string): boolean {
    if (this.#options.session?.onRefused(detail.code) === true) return true;
    // Credentials that never counted are a mistake, which recipes must not wait out in silence.
    const isMistake = detail.code === 'CREDENTIALS_REFUSED' && this.#options.router.epoch === 0;
    const told = isMistake ? { ...detail, retryable: false } : detail;
    const failure = { kind: 'refused', code: '', message: '', detail: told } as const;
    const errorOf = (operation: Operation): unknown => this.#refusalError(operation, failure, address);
    if (detail.code === 'NO_AUTH' || detail.code === 'CREDENTIALS_REFUSED') {
      // A session waits for the policy to be mended, for as long as it lives.
      if (this.#options.session !== undefined) return false;
      this.#watches.end(errorOf(noOperation()));
    }
    this.#giveUpWaiting(errorOf);
    return false;
  }

  onUnsupported(): void {
    this.#options.onUnsupported();
    this.end(() => UNSUPPORTED);
    this.#options.session?.onUnsupported();
  }

  onGarbled(failure: Garbled, address: string): void {
    this.#giveUpWaiting((operation) => garbledError(historyOf(operation), failure, address));
  }

  isWaiting(): boolean {
    return this.#queue.inFlight.first !== undefined || this.#options.session?.isWaiting() === true;
  }

  isWanted(): boolean {
    return this.#final === undefined && this.#isNeeded();
  }

  silenceMs(): number {
    const { attemptTimeoutMs } = this.#options.options;
    return Math.min(attemptTimeoutMs, this.#options.session?.silenceMs() ?? attemptTimeoutMs);
  }

  /** The reply that stands for the first operation in flight has come. */
  #answered(operation: Operation): void {
    this.#queue.onAnswered(operation);
    if (operation.isWrite) this.#identity.answered(operation.requestId);
  }

  /** False when the stream was left, and the operation will be sent again. */
  #onFailure(operation: Operation, reply: ErrorResult | RefusedReply): boolean {
    const { body } = operation;
    const refusal = toRefusal(reply);
    if (body.kind === 'control') {
      this.#answered(operation);
      this.#onControlRefused(body.operation, operation, refusal.failure);
      return true;
    }
    if (refusal.outcome === 'rejected') operation.unsettled = operation.unsettledBefore;
    if (refusal.retryable && !isToldAtOnce(refusal.failure) && !(operation.settled && body.kind === 'read')) {
      // Writes behind it are refused too, because they would be out of order: all of them are sent again, from this one on.
      if (isOfAnyServer(reply.code)) this.#connection.pause(refusal.failure);
      else this.#connection.leave(refusal.failure);
      return false;
    }
    if (operation.isWrite && reply.code === 'CLIENT_FORGOTTEN') {
      // It would take no other number of this client either.
      this.#renumber();
      return false;
    }
    this.#answered(operation);
    if (!operation.settled) this.#callers.reject(operation, this.#refusalError(operation, refusal.failure));
    if (isOfSession(reply.code) && this.#options.session?.onRefused(reply.code) === true) return false;
    // If an earlier attempt may have been applied, so may the writes behind it. They keep their
    // numbers then: under new ones they would be applied twice.
    if (operation.isWrite && reply.kind === 'refused' && !operation.unsettled) {
      this.#gap ??= { number: operation.requestId };
    }
    return true;
  }

  /** Behind a gap, writes go again unless they are forbidden, and so do the reads behind these. */
  #holdsBack(operation: Operation, reply: Reply): boolean {
    const gap = this.#gap;
    if (gap === undefined || operation.body.kind === 'control') return false;
    if (!operation.isWrite && gap.held === undefined) return false;
    operation.unsettled = operation.unsettledBefore = false;
    if (reply.kind === 'refused' && reply.code === 'NO_AUTH') return false;
    gap.held = operation;
    return true;
  }

  /** The id stays, so refused writes take no room in the cluster's table of writers. */
  #closeGap(): void {
    if (this.#gap === undefined) return;
    this.#identity.skipFrom(this.#gap.number);
    this.#queue.forgetNumbers();
    this.#gap = undefined;
  }

  #onControlRefused(control: StreamOperation, at: Operation, refusal: Refusal): void {
    if (control.kind !== 'watch') return;
    if (this.#watches.onRefused(control.watch.id, this.#refusalError(at, refusal))) this.#connection.leave(refusal);
  }

  /**
   * Begins anew as another client. What was sent on this stream alone was not applied, and never
   * will be, so it goes again. Of what was sent on an earlier one nobody can find out any more.
   */
  #renumber(): void {
    for (const operation of this.#queue.takeDoubtful()) {
      if (!operation.settled) this.#callers.reject(operation, forgottenError(operation));
    }
    this.#connection.move(true);
    this.#identity.renew();
    this.#queue.forgetNumbers();
    this.#connection.want();
  }

  #forgetGivenUp(): void {
    if (this.#queue.removeGivenUp()) this.#identity.renew();
  }

  /** Tells everybody whose operation waits that it is not answered. */
  #giveUpWaiting(errorOf: (operation: Operation) => unknown): void {
    for (const operation of this.#queue.waiting) if (!operation.settled) this.#giveUp(operation, errorOf(operation));
  }

  /** Tells the caller the end of an operation that is not answered. */
  #giveUp(operation: Operation, error: unknown): void {
    if (operation.settled) return;
    this.#callers.reject(operation, error);
    // One that is in flight is answered some time; one that has a number keeps its place for the sake of those after it.
    if (operation.inFlight) {
      // A read that waits for a state which never comes would hold back all behind it; and so would writes that nobody waits for any
      // more, while there is no quorum.
      const isStuck = operation.body.kind === 'read' && operation.body.atLeast !== undefined;
      if (this.#callers.count === 0 || (isStuck && this.#queue.inFlight.first === operation)) this.#connection.move();
      return;
    }
    if (operation.requestId === 0) this.#queue.remove(operation);
    else this.#forgetGivenUp();
  }

  /**
   * One caller waits no more, others do. A write that was refused until now may yet be applied, if those after it that have numbers are sent again: it goes before them, and its caller is not
   * told that it was not (world, seed 310007).
   */
  #leaveOne(operation: Operation, errorOf: () => unknown): void {
    if (operation.settled) return;
    const isNumbered = operation.isWrite && !operation.inFlight && operation.requestId !== 0;
    if (isNumbered && this.#queue.goesAgain(operation)) operation.unsettled = true;
    this.#giveUp(operation, errorOf());
  }

  #onDue(operation: Operation): void {
    this.#leaveOne(operation, () => deadlineOf(operation, this.#connection.problem, this.#connection.pinned));
  }

  #refusalError(operation: Operation, failure: Refusal, address = `server ${this.#connection.origin.serverId}`) {
    const known = valueError(operation, failure.detail?.code, this.#writer.sizes);
    return known ?? refusalError({ ...historyOf(operation), root: this.#options.options.chroot }, failure, address);
  }

  #learnEpoch(): void {
    const { router, seen } = this.#options;
    if (seen.zxid.epoch > router.epoch) this.#connection.learnEpoch(seen.zxid.epoch);
    if (!this.#moving && !this.#connection.isWellPlaced) this.#moving = true;
  }

  #keepAlive(): void {
    this.#connection.open?.keepAlive(this.#isNeeded());
  }

  #isNeeded(): boolean {
    return this.#callers.count > 0 || this.#watches.size > 0 || this.#options.session !== undefined;
  }
}
