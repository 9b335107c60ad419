// Calls must take effect in order and exactly once, although connections break and leaders change.
// This directory achieves that by numbering each write, pipelining all operations on one session
// stream, and resending the unanswered ones on the next stream.
import type { AttachWelcome, ErrorDetail, WatchBatch } from '@zkl/protocol/lean';
import {
  compareZxids,
  type ErrorResult,
  type RefusedReply,
  type Reply,
  type StreamOperation,
  type Zxid,
} from '@zkl/wire';
import {
  malformedReplyError,
  isClusterWide,
  failsFast,
  refusalError,
  replacedError,
  type Problem,
} from '../../transport/errors/call-failure.ts';
import type { Garbled, Refusal } from '../../transport/channel/channel.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import type { ZklError } from '../../base/api/zkl-error.ts';
import { requireTimeout, TIMEOUT_MS_MAX } from '../shared/resolve-options.ts';
import type { Diagnostics } from '../shared/background-diagnostics.ts';
import type { HistoryChange } from '../cluster/cluster-uuids.ts';
import { PendingCalls } from './pending-calls.ts';
import { StreamConnection } from './connection/stream-connection.ts';
import {
  abortedError,
  BEHIND_TRANSFER,
  closedError,
  deadlineOf,
  forgottenError,
  attemptsOf,
  endsSession,
  overloaded,
  toRefusal,
} from './operation-errors.ts';
import { toZxid } from '../../base/zxid.ts';
import { SeenZxid } from './seen-zxid.ts';
import { helloOf } from './connection/make-hello.ts';
import type { StreamConnectionEvents, PipelineDependencies } from './connection/pipeline-dependencies.ts';
import { Exclusions } from './writes/exclusions.ts';
import { WriteIdentity } from './writes/write-identity.ts';
import { StreamWatches } from './watches/stream-watches.ts';
import type { StreamLockWaiters, Turn } from './connection/stream-lock-waiters.ts';
import { ExchangeStream } from './connection/exchange-stream.ts';
import {
  controlOperation,
  noOperation,
  Operation,
  type OperationBody,
  type ToResult,
} from '../shared/pipeline-operation.ts';
import { OperationQueue } from './operation-queue.ts';
import { OperationWriter } from './operation-writer.ts';
import { preferLeaderForWatch } from './connection/leader-affinity.ts';
import { WatchRequests } from './watches/watch-requests.ts';
import type { StreamWatch } from './watches/watch-registration.ts';
import { sizesOf, valueError } from './writes/size-limit-errors.ts';
import type { RetryRounds } from '../cluster/retry-rounds.ts';
import { backgroundTimeout, ProcessHold } from '../../base/runtime/keep-process-alive.ts';
import { isInternalCall } from '../../base/call-markers/ignored-by-handovers.ts';
import { PipelineProgress } from './pipeline-progress.ts';
import type { WatchProgress } from './watches/watch-progress.ts';

/**
 * After a long outage, reconnection attempts can be a second apart. A new call waits at most this
 * fraction of its timeout for the next attempt, so that a short call still gets a few attempts.
 */
const PAUSE_SHARE_MAX = 1 / 4;
const UNBLOCK_RETRY_MS = 100;

/**
 * Sends the operations of one client or session on one session stream, pipelined and in order. If
 * the stream is lost, the unanswered operations are resent on a new stream, in order and with their
 * original write numbers.
 *
 * All calls of one event loop iteration are sent as one message. To keep calls cheap, an operation
 * has no timer, abort controller or closure of its own, and its promise is the one that the caller
 * gets.
 */
export class OperationPipeline implements StreamConnectionEvents {
  readonly progress: PipelineProgress;
  readonly watchProgress: WatchProgress | undefined;
  readonly exclusions: Exclusions;
  readonly #options: PipelineDependencies;
  readonly #assert: Diagnostics['assert'];
  readonly #connection: StreamConnection;
  readonly #identity: WriteIdentity;
  readonly #seenHere = new SeenZxid();
  readonly #hold = new ProcessHold();
  readonly #queue: OperationQueue;
  readonly #writer: OperationWriter;
  readonly #pendingCalls: PendingCalls;
  readonly #watches = new StreamWatches({
    send: (operation, onReply) => {
      if (!this.isOpen) return;
      // The request that carries the events has already been sent and cannot be changed. A new
      // request replaces it, and resumes each watch from its current position.
      if (this.#watchRequests === undefined || !this.#isSendBufferFull) this.#control(operation, onReply);
      else if (operation.kind === 'watch') this.#watchRequests.onAdded();
      else this.#watchRequests.onRemoved();
    },
    ensureOpen: () => {
      if (!this.isOpen) this.ensureOpen();
    },
  });
  /** Set only for a pipeline that carries nothing but watches. */
  readonly #watchRequests: WatchRequests | undefined;
  /** Set while a stream is open whose server supports `awaitTurn`. */
  #turns: StreamLockWaiters | undefined;
  /** By error code, what the server has said about the limits that refused this stream. */
  #hints: Record<string, string | undefined> = {};
  #flushing = false;
  #isSendBufferFull = false;
  #moving = false;
  /**
   * A gap in the write numbers: `number` was refused without reaching the log. The cluster cannot
   * apply the writes behind it, so nothing more is sent until their replies have been read. `held`
   * is the last operation that must be resent, and `code` is that of the refusal.
   */
  #gap: { readonly number: number; readonly code: string; held?: Operation } | undefined;
  /** Once the pipeline has ended: creates the error with which every operation rejects. */
  #endError: ((operation: Operation) => ZklError) | undefined;

  constructor(options: PipelineDependencies) {
    this.#options = options;
    this.#assert = options.options.diagnostics.assert;
    const { seen, session } = options;
    this.#connection = new StreamConnection(options, this);
    const { isForWatches } = options;
    // All watches must fit into one request, so the limit on reads in flight does not apply.
    const limits = { ...options.options, ...(isForWatches && { readsInFlightMax: Infinity }) };
    this.#queue = options.window?.createQueue(limits, () => this.#flushLater()) ?? new OperationQueue(limits);
    this.progress = new PipelineProgress(options.activity, this.#queue, this);
    this.watchProgress = options.streaming && new options.streaming.WatchProgress(options.activity.watching, this);
    this.#watchRequests = isForWatches ? new WatchRequests(() => this.#renewWatches()) : undefined;
    this.#identity = new WriteIdentity(options.activity.abandonedWrites, this.#assert);
    this.exclusions = new Exclusions(options.activity.abandonedWrites, this.#identity, session !== undefined, () =>
      this.#flushLater(),
    );
    this.#writer = new OperationWriter({
      identity: this.#identity,
      exclusions: this.exclusions,
      session: session?.id,
      seen: options.options.monotonicReads ? seen : undefined,
    });
    this.#pendingCalls = new PendingCalls(
      {
        onDue: (operation) => this.afterInput(() => this.#onDeadline(operation)),
        onAborted: (operation, signal) => this.#giveUp(operation, abortedError(operation, signal)),
      },
      options.isBackground,
    );
  }

  /** Whether a stream is currently open. */
  get isOpen(): boolean {
    return this.#connection.open !== undefined;
  }

  get hasEnded(): boolean {
    return this.#endError !== undefined;
  }

  /** See {@link Watch.isCurrent}. */
  isCurrent(watch: StreamWatch): boolean {
    return this.isOpen && this.#watches.isCurrent(watch);
  }

  /** See {@link StreamConnection.isTransferring}. */
  isTransferring(ageMs = 0): boolean {
    return this.#connection.isTransferring(ageMs);
  }

  /** The most recent failure that prevented a working stream. */
  get problem(): Problem | undefined {
    return this.#connection.problem;
  }

  /**
   * Why the pipeline makes no progress: it is reconnecting, or its oldest operation has had no
   * reply for `lateMs`. Undefined if it works.
   */
  stalledBy(lateMs: number): Problem | undefined {
    const { oldest } = this.#queue;
    const isCall = oldest !== undefined && oldest.body.kind !== 'control';
    const isLate = isCall && performance.now() - (oldest.deadlineAtMs - oldest.timeoutMs) >= lateMs;
    const isSilent = this.problem?.failure.kind === 'slow';
    return isLate || (!this.isOpen && !(isCall && isSilent)) ? this.problem : undefined;
  }

  /** Sends an operation, and resolves with the reply as converted by `toResult`. */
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
      operation.delaysHandovers = operation.isWrite && !isInternalCall(options);
      operation.observed = this.#options.options.observer?.onOperation(operation);
      this.#admit(operation, options.signal);
    });
  }

  /** Makes a read that only serves to get a reply. Whoever may watch a path may also read this. */
  probe(atLeast: Zxid | undefined, timeoutMsMin: number): Promise<void> {
    const body = { kind: 'read', query: { kind: 'exists', path: '/' }, linearizable: false, atLeast } as const;
    const timeoutMs = Math.min(TIMEOUT_MS_MAX, Math.max(Math.ceil(timeoutMsMin), this.#options.options.timeoutMs));
    return this.call(body, undefined, 0, () => undefined, { timeoutMs });
  }

  /**
   * Asks the server to report when the lock queue entry that the last call creates is the first.
   * Returns undefined if the current stream cannot do that, or if no write was queued.
   */
  awaitTurn(): Turn | undefined {
    return this.#gap === undefined && this.#queue.waiting.last?.isWrite ? this.#turns?.request() : undefined;
  }

  /** Registers a watch on the current stream and on every later one, until it is removed. */
  addWatch(watch: StreamWatch): void {
    if (this.#endError !== undefined) {
      const error = this.#endError(noOperation());
      queueMicrotask(() => watch.onEnd(error));
      return;
    }
    this.#preferLeader();
    // A request that carries watches cannot take a probe, and a new one would restart snapshots.
    if (this.#watchRequests === undefined) this.watchProgress?.onAdded(watch);
    // This can move the watch to another pipeline at once: see `onFallback`.
    this.#watches.add(watch);
    this.#holdForWatches();
  }

  readonly #preferLeader = (): void => preferLeaderForWatch(this.#options, () => this.reroute());

  /** Unregisters a watch. */
  removeWatch(watch: StreamWatch): void {
    this.#watches.remove(watch);
    this.watchProgress?.onRemoved(watch);
    this.#holdForWatches();
  }

  /** Sends a session heartbeat, if a stream is open. */
  ping(number: number): void {
    this.#connection.ping(number);
  }

  /**
   * Runs the callback after pending input is processed, which matters if the process was paused.
   */
  afterInput(callback: () => void): void {
    const stream = this.#connection.open;
    if (stream === undefined) callback();
    else stream.afterInput(callback);
  }

  /** Starts opening a stream, unless one is open or opening. */
  ensureOpen(): void {
    if (this.#endError === undefined) this.#connection.ensureOpen();
  }

  /** Reconnects if the stream is not on the server that the client should now use. */
  reroute(isForced = false): void {
    if (this.isOpen && (isForced || !this.#connection.isOnPreferredServer)) this.#connection.move();
  }

  /**
   * Handles a switch to a new cluster UUID. Watches are registered again, and start with a reset.
   */
  onUuidChange(kind: HistoryChange['kind']): void {
    if (this.isOpen) this.#connection.move();
    this.watchProgress?.onUuidChange();
    for (const operation of kind === 'replaced' ? this.#queue.takeBuilding() : []) {
      if (!operation.isCallDone) this.#pendingCalls.reject(operation, replacedError(attemptsOf(operation)));
    }
    // After a restore, writes that were already sent are resent with their original numbers, so
    // they need the old client id.
    if (!this.#queue.hasNumbers) this.#identity.restart();
  }

  /** Ends the pipeline, and rejects all pending and later operations. Idempotent. */
  end(error: (operation: Operation) => ZklError = closedError): void {
    if (this.#endError !== undefined) return;
    this.#endError = error;
    this.#connection.close();
    this.#options.options.diagnostics.onIdle(this);
    this.#pendingCalls.close();
    this.progress.onEnd();
    this.watchProgress?.onEnd();
    for (const operation of this.#queue.takeAll()) {
      // The close of its sessions must not cancel a write that a closing client has left pending.
      if (operation.isCallDone || this.#options.session !== undefined) this.#identity.abandon(operation);
      if (!operation.isCallDone) this.#pendingCalls.reject(operation, error(operation));
    }
    if (!this.#options.options.drain.closing.aborted) this.#identity.onEnd();
    this.#endTurns();
    this.#watchRequests?.close();
    this.endWatches(error);
  }

  /** Ends the current watches. Calls continue. */
  endWatches(error: (operation: Operation) => ZklError = closedError): void {
    this.#watches.end(error(noOperation()));
    this.#holdForWatches();
  }

  // From call to stream.

  #admit(operation: Operation, signal: AbortSignal | undefined): void {
    if (this.#endError !== undefined) return this.#pendingCalls.refuse(operation, this.#endError(operation));
    if (signal?.aborted === true) return this.#pendingCalls.refuse(operation, abortedError(operation, signal));
    if (!this.#queue.mayAdd(operation)) return this.#pendingCalls.refuse(operation, overloaded(operation));
    this.#queue.add(operation);
    this.progress.onAdmitted(operation);
    this.#pendingCalls.add(operation, signal);
    if (this.#connection.open === undefined) this.#connection.ensureOpen(operation.timeoutMs * PAUSE_SHARE_MAX);
    else this.#flushLater();
  }

  #flushLater(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#connection.open?.defer(this.flush);
  }

  /** Sends the queued operations, in one message unless they exceed the message size. */
  readonly flush = (): void => {
    this.#flushing = false;
    if (this.#moving && this.isOpen && this.isAnswered() && this.isWanted()) return this.#connection.move();
    let stream = this.#connection.open;
    while (stream !== undefined && !this.#isSendBufferFull && !this.#moving && this.#gap === undefined) {
      const message = this.#writer.next(this.#queue, (operation, error) => this.#pendingCalls.reject(operation, error));
      if (message.byteLength === 0 || this.#options.options.diagnostics.failure !== undefined) break;
      this.#isSendBufferFull = !stream.sendOperations(message);
      this.#connection.armSilence();
      stream = this.#connection.open;
    }
    if (this.#isSendBufferFull) this.#connection.armSilence();
  };

  /** Queues a control operation. It is sent in order, but does not count as a pending call. */
  #control(operation: StreamOperation, onReply?: (reply: Reply) => void): void {
    this.#queue.add(controlOperation(operation, onReply));
    this.#flushLater();
  }

  /**
   * Replaces the request that carries the watches with a new one, which resumes each watch from its
   * current position.
   */
  #renewWatches(): void {
    const { open } = this.#connection;
    if (!(open instanceof ExchangeStream)) return;
    // A pending move waits for the replies in flight, which a cancelled request never delivers.
    if (this.#moving) return this.#connection.move();
    open.breakOff();
    this.#queue.onDown();
    this.#isSendBufferFull = false;
    this.#registerWatches();
  }

  #registerWatches(): void {
    // Register watches before the queued calls, so that no reply on this stream shows a change
    // before its event.
    this.#queue.addFirst(() => this.#watches.putAll());
    this.#watchRequests?.cancel();
    // The reply to `sync` follows all pending events, and completes the request.
    if (this.#watchRequests?.stay === false && this.#watches.size > 0) this.#control({ kind: 'sync' });
    this.#flushLater();
  }

  // From the stream to the callers.

  hello(attachment?: bigint) {
    return helloOf(this.#options, this.#seenHere.zxid, attachment);
  }

  isAnswered(): boolean {
    return this.#queue.inFlight.first === undefined;
  }

  stays(): boolean {
    return this.#watchRequests?.stay === true;
  }

  onOpen(welcome: AttachWelcome): void {
    if (!this.#assert(this.isAnswered() && this.#gap === undefined, 'a stream opens with nothing in flight')) return;
    const sizes = sizesOf(welcome);
    this.#writer.sizes = this.#watchRequests === undefined ? sizes : { ...sizes, message: Infinity };
    this.#isSendBufferFull = this.#moving = this.#flushing = false;
    if (welcome.supportsAwaitTurn) {
      this.#turns = this.#connection.open?.createTurns?.(
        (operation, onReply) => this.#control(operation, onReply),
        this.#preferLeader,
      );
    }
    for (const operation of this.#queue.tooLate(performance.now())) this.#onDeadline(operation);
    this.#options.session?.onAttached(welcome.endsWithConnectionMs);
    this.#registerWatches();
  }

  onWelcome(welcome: AttachWelcome): void {
    this.#watches.onClock(welcome.clockMs);
    this.#writer.supportsCreateWithContainers = welcome.supportsCreateWithContainers;
  }

  onEvents(batches: readonly WatchBatch[]): void {
    for (const { zxid } of this.#options.session ? batches : []) this.#seenHere.note(toZxid(zxid));
    for (const { failure, watchIds } of batches) {
      if (failure && watchIds.length === 0) this.#hints[failure.code] = failure.hint;
    }
    this.watchProgress?.onEvents(batches);
    this.#watches.dispatch(batches);
  }

  onReplies(replies: readonly Reply[]): void {
    const { open, origin } = this.#connection;
    const { seen } = this.#options;
    // The server repeats it for as long as it delays the stream.
    this.#hints['THROTTLED'] &&= undefined;
    for (const reply of replies) {
      if (reply.kind === 'turn') {
        seen.note(reply.zxid);
        this.#seenHere.note(reply.zxid);
        this.#turns?.settle(reply.id, reply);
        continue;
      }
      const held = this.#gap?.held;
      const operation = held === undefined ? this.#queue.inFlight.first : held.next;
      if (operation === undefined) return this.#connection.garbled('There are more replies than operations');
      if (!this.#assert(operation.inFlight, 'a reply goes to an operation in flight')) return;
      seen.note(reply.zxid);
      this.#seenHere.note(reply.zxid);
      operation.observed?.onReply(reply, origin);
      if (this.#holdsBack(operation, reply)) continue;
      if (reply.kind === 'refused' || reply.kind === 'error') {
        this.#onFailure(operation, operation.isWrite ? this.exclusions.explain(reply) : reply);
      } else {
        this.#answered(operation, reply);
        this.#pendingCalls.deliver(operation, reply, origin);
      }
      // A callback may have ended the pipeline, or an error reply may have closed the stream.
      if (this.#connection.open !== open) return;
    }
    this.#onServed(replies);
    if (this.#gap !== undefined && this.#gap.held === this.#queue.inFlight.last) {
      if (this.#gap.held !== undefined) return this.#connection.reopen();
      this.#closeGap();
    }
    if (origin.serverId !== 0) this.#learnEpoch();
    // An idle client moves with its next call. Until then it needs the stream to learn of members.
    if (this.#moving && this.isAnswered() && this.isWanted()) this.#connection.move();
    else if (this.#queue.waiting.first !== undefined) this.#flushLater();
  }

  onPong(number: number): void {
    this.#onServed();
    this.#options.session?.onPong(number);
  }

  onDrain(): void {
    this.#isSendBufferFull = false;
    if (this.#watches.size > 0) this.#watchRequests?.onAnswered();
    this.flush();
  }

  onNothingApplied(): void {
    this.#queue.onNothingApplied();
  }

  onLost(): void {
    this.#options.session?.onLost();
  }

  #endTurns(): void {
    this.#turns?.end();
    this.#turns = undefined;
  }

  onDown(isServed: boolean): void {
    this.#hints = {};
    this.#endTurns();
    this.#queue.onDown();
    this.exclusions.onDown();
    this.#closeGap();
    this.#forgetGivenUp();
    this.#options.session?.onDetached(isServed);
  }

  onRefused(detail: ErrorDetail, address: string): boolean {
    if (this.#options.session?.onRefused(detail.code) === true) return true;
    // Credentials that were never accepted are a configuration error. Make it non-retryable, or
    // recipes would keep retrying silently.
    const isMistake = detail.code === 'CREDENTIALS_REFUSED' && this.#options.router.epoch === 0;
    const reported = isMistake ? { ...detail, retryable: false } : detail;
    const failure = { kind: 'refused', code: '', message: '', detail: reported } as const;
    const errorOf = (operation: Operation): ZklError => this.#refusalError(operation, failure, address);
    if (detail.code === 'NO_AUTH' || detail.code === 'CREDENTIALS_REFUSED') {
      // A session keeps retrying until it expires, in case the policy gets fixed.
      if (this.#options.session !== undefined) return false;
      // Watches outlast an outage of the issuer, as they do one of the cluster.
      const awaitsIssuer = detail.needsNewToken && !isMistake && this.#options.options.tokens?.isRenewable === true;
      if (!awaitsIssuer) this.endWatches(errorOf);
    }
    this.#giveUpWaiting(errorOf);
    return false;
  }

  onFallback(): void {
    this.#options.onFallback();
    // A request ends with its last reply, so watches need a pipeline of their own.
    for (const watch of this.#watches.all) {
      this.removeWatch(watch);
      watch.register();
    }
  }

  onRetry({ problem, pauses }: Pick<RetryRounds, 'problem' | 'pauses'>): void {
    const { options, router, session } = this.#options;
    if (problem === undefined || !this.isWanted() || session?.isIdle?.() === true)
      return options.diagnostics.onIdle(this);
    // A new client is not reported for one endpoint that is down, but after it has tried them all.
    const event = router.epoch > 0 ? 'connection_lost' : pauses > 0 ? 'connection_failed' : undefined;
    options.diagnostics.onFailure(this, problem, event);
  }

  onGarbled(failure: Garbled, address: string): void {
    this.#giveUpWaiting((operation) => malformedReplyError(attemptsOf(operation), failure, address));
  }

  isWaiting(): boolean {
    // A server can fall silent between the last reply of an `Exchange` request and its end.
    if (this.#isSendBufferFull && !this.stays() && this.#queue.waiting.first !== undefined) return true;
    return this.#queue.inFlight.first !== undefined || this.#options.session?.isWaiting() === true;
  }

  isWanted(): boolean {
    if (this.hasEnded) return false;
    return this.#pendingCalls.count > 0 || this.#watches.size > 0 || this.#options.session !== undefined;
  }

  silenceMs(): number {
    const { options, session } = this.#options;
    return Math.min(options.attemptTimeoutMs, (session?.timeoutMs ?? Infinity) / 3);
  }

  #onServed(replies?: readonly Reply[]): void {
    this.#connection.served();
    const { serverId, leaderId } = this.#connection.origin;
    // A server without a leader answers local reads, but the outage continues. It starts a watch
    // only during a short election, after which an idle stream receives no further reply.
    if (leaderId !== 0 || replies?.some(({ kind }) => kind === 'watching') === true)
      this.#options.options.diagnostics.onServed(this, serverId);
  }

  /** Records that an operation in flight has received its reply. */
  #answered(operation: Operation, { kind, zxid }: Reply): void {
    this.#queue.onAnswered(operation);
    this.progress.onAnswered(operation);
    this.watchProgress?.onAnswered(operation, zxid);
    this.#options.router.preference.countCall();
    if (operation.isWrite) this.#onWriteAnswered(operation, kind !== 'refused');
  }

  #onWriteAnswered(operation: Operation, isInLog: boolean): void {
    this.#identity.answered(operation.requestId, isInLog);
    if (!isInLog) this.#identity.abandon(operation);
    this.exclusions.onWriteAnswered(isInLog);
    this.#queue.pacer.onAnswered(operation, !isInLog);
  }

  /** Handles an error reply. That can close the stream, to resend the operation. */
  #onFailure(operation: Operation, reply: ErrorResult | RefusedReply): void {
    const { body } = operation;
    const refusal = toRefusal(reply, this.#hints[reply.code]);
    const isRetryable = refusal.retryable && !failsFast(refusal.failure);
    if (body.kind === 'control') {
      this.#answered(operation, reply);
      if (body.operation.kind !== 'exclusion') this.#onControlRefused(body.operation, operation, refusal.failure);
      else if (this.exclusions.onFailure(body.operation, reply, isRetryable))
        this.#retryAfter(reply.code, refusal.failure);
      return;
    }
    if (refusal.outcome === 'rejected') operation.mayBeApplied = operation.mayBeAppliedBefore;
    if (isRetryable && !(operation.isCallDone && body.kind === 'read')) {
      // The refusal of a write with an unknown outcome opens no gap, but has the same cost.
      if (reply.code === 'OUT_OF_ORDER') for (const held of this.#queue.inFlight) this.#queue.pacer.onHeld(held, false);
      // The writes behind this one will be refused as out of order, so resend them all, starting
      // with this one.
      return this.#retryAfter(reply.code, refusal.failure);
    }
    // The cluster would refuse every other write with this client id too.
    if (operation.isWrite && reply.code === 'CLIENT_FORGOTTEN') return this.#renumber();
    this.#answered(operation, reply);
    if (!operation.isCallDone) this.#pendingCalls.reject(operation, this.#refusalError(operation, refusal.failure));
    if (endsSession(reply.code) && this.#options.session?.onRefused(reply.code) === true) return;
    // If an earlier attempt may have been applied, so may the writes behind it. They must keep
    // their numbers then, because with new numbers they could be applied twice.
    if (operation.isWrite && reply.kind === 'refused' && !operation.mayBeApplied) {
      this.#gap ??= { number: operation.requestId, code: reply.code };
    }
  }

  #retryAfter(code: string, refusal: Refusal): void {
    if (isClusterWide(code)) this.#connection.pause(refusal);
    else this.#connection.leave(refusal);
  }

  /**
   * Whether an operation behind a gap must be resent. Writes are, unless their refusal is final,
   * and so are the reads that follow a resent write.
   */
  #holdsBack(operation: Operation, reply: Reply): boolean {
    const gap = this.#gap;
    if (gap === undefined || operation.body.kind === 'control') return false;
    if (!operation.isWrite && gap.held === undefined) return false;
    operation.mayBeApplied = operation.mayBeAppliedBefore = false;
    const isRefused = reply.kind === 'refused';
    if (isRefused && reply.code === 'NO_AUTH') return false;
    // Only a held write, such as a delete, could remove the cause before this write is resent.
    if (isRefused && reply.code === gap.code && reply.outcome === 'rejected' && gap.held === undefined) return false;
    this.#queue.pacer.onHeld(operation, isRefused && reply.code !== 'OUT_OF_ORDER');
    gap.held = operation;
    return true;
  }

  /**
   * Skips the gap's numbers. Keeping the client id saves an entry in the cluster's client table.
   */
  #closeGap(): void {
    if (this.#gap === undefined || !this.#assert(this.isAnswered(), 'no write in flight loses its number')) return;
    this.#identity.skipFrom(this.#gap.number);
    this.#queue.forgetNumbers();
    this.#gap = undefined;
  }

  #onControlRefused(control: StreamOperation, at: Operation, refusal: Refusal): void {
    if (control.kind === 'awaitTurn') this.#turns?.settle(control.id);
    if (control.kind !== 'watch') return;
    if (this.#watches.onRefused(control.watch.id, this.#refusalError(at, refusal))) this.#connection.leave(refusal);
  }

  /**
   * Switches to a new client id after the cluster has forgotten the old one. Writes that were sent
   * only on this stream were not applied and never will be, so they are resent. The outcome of
   * writes that were sent on an earlier stream can no longer be determined, so they are rejected.
   */
  #renumber(): void {
    for (const operation of this.#queue.takeUnknownOutcomes()) {
      if (!operation.isCallDone) this.#pendingCalls.reject(operation, forgottenError(operation));
    }
    this.#connection.move(true);
    this.#identity.renew();
    this.#queue.forgetNumbers();
    this.#connection.ensureOpen();
  }

  #forgetGivenUp(): void {
    const given = this.#queue.removeGivenUp();
    for (const write of given) this.#identity.abandon(write);
    if (given.length > 0) this.#identity.restart();
  }

  /** Rejects all operations that are waiting to be sent. */
  #giveUpWaiting(errorOf: (operation: Operation) => ZklError): void {
    for (const operation of this.#queue.waiting) if (!operation.isCallDone) this.#giveUp(operation, errorOf(operation));
  }

  /** Rejects an operation that has no reply yet. */
  #giveUp(operation: Operation, error: ZklError): void {
    if (operation.isCallDone) return;
    this.#pendingCalls.reject(operation, error);
    this.progress.onAbandoned(operation);
    // An operation in flight stays until its reply arrives. A numbered write stays queued, because
    // the writes behind it depend on its number.
    if (operation.inFlight) {
      // The server may be a follower that has stopped applying writes.
      this.#options.router.preference.preferInThisEpoch();
      return this.#unblock(operation, this.#pendingCalls.count === 0);
    }
    if (operation.requestId === 0) this.#queue.remove(operation);
    else this.#forgetGivenUp();
    // An exclusion has no deadline, and without a quorum it would block the next local read.
    const { first } = this.#queue.inFlight;
    if (first?.isExclusion === true) this.#unblock(first, this.#pendingCalls.count === 0);
  }

  /**
   * Replaces the stream if an abandoned operation could block it: a read that waits for a zxid, or
   * the last pending call, which may wait for a quorum. That is put off while watches are
   * downloading, because they would have to start again, and the reply is probably behind them.
   */
  #unblock(operation: Operation, wasLast: boolean): void {
    const atLeast = operation.body.kind === 'read' && operation.body.atLeast;
    if (!this.isOpen || !operation.inFlight || !(wasLast || atLeast)) return;
    // Events may flow for ever, so a zxid that may never come waits only for snapshots.
    const mayNeverCome = atLeast && compareZxids(atLeast, this.#options.seen.zxid) > 0;
    const isDownloading = this.#watches.isLoading || (this.#watches.size > 0 && !mayNeverCome && this.isTransferring());
    if (!isDownloading && (wasLast || this.#queue.inFlight.first === operation)) this.#connection.move();
    else backgroundTimeout(() => this.afterInput(() => this.#unblock(operation, wasLast)), UNBLOCK_RETRY_MS);
  }

  #onDeadline(operation: Operation): void {
    const { problem, pinned } = this.#connection;
    const delayedBy = this.#hints['THROTTLED'] ?? (this.isTransferring() ? BEHIND_TRANSFER : undefined);
    this.#giveUp(operation, deadlineOf(operation, problem, pinned, delayedBy));
  }

  #refusalError(operation: Operation, failure: Refusal, address = `server ${this.#connection.origin.serverId}`) {
    const known = valueError(operation, failure.detail?.code, this.#writer.sizes);
    return known ?? refusalError({ ...attemptsOf(operation), root: this.#options.options.chroot }, failure, address);
  }

  #learnEpoch(): void {
    const { router, seen } = this.#options;
    if (seen.zxid.epoch > router.epoch) this.#connection.learnEpoch(seen.zxid.epoch);
    if (!this.#moving && !this.#connection.isOnPreferredServer) this.#moving = true;
  }

  #holdForWatches(): void {
    this.#hold.set(this.#watches.size > 0 && this.#options.isBackground !== true);
  }
}
