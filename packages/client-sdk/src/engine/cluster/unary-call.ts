import { create, type DescMessage, type MessageShape } from '@bufbuild/protobuf';
import { ClusterService, Outcome } from '@zkl/protocol/lean';
import type { Refusal, UnaryResult } from '../../transport/channel/channel.ts';
import type { ZklError } from '../../base/api/zkl-error.ts';
import type { TokenSource } from '../../transport/credentials/token-source.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { Endpoint } from './endpoint.ts';
import type { ClusterUuids } from './cluster-uuids.ts';
import type { Router } from './router.ts';
import { awaitHousekeeping, type CallContext, type Ended } from '../../transport/errors/call-context.ts';
import {
  deadlineError,
  failureError,
  interruptedError,
  isClusterWide,
  attemptsOfRead,
  otherHistoryRefusal,
  refusalError,
  isTlsFailure,
  failsFast,
  tooOldRefusal,
  type CallAttempts,
  type Failure,
} from '../../transport/errors/call-failure.ts';
import { Liveness, type Health } from './server-liveness-check.ts';
import { MalformedReply, viewOf, type UnaryRequest, type ReplyView } from './unary-request.ts';
import { isTooLate } from './too-late-to-retry.ts';
import { explained, garbled, isUnknownMethod } from '../../transport/channel/call-results.ts';
import { RetryRounds } from './retry-rounds.ts';

/**
 * An attempt that the deadline cut off sooner than this, in milliseconds, does not count as a
 * failure of the server.
 */
const FAIR_ATTEMPT_MS = 250;

/** The state that all calls of a client share. */
export interface UnaryCallOptions {
  readonly router: Router;
  readonly clusterUuids: ClusterUuids;
  readonly attemptTimeoutMs: number;
  /** See `CallAttempts.root`. */
  readonly root: string;
  readonly tokens: TokenSource | undefined;
  /** Learns from a reply. Returns false if the reply has a different cluster UUID. */
  readonly onView: (endpoint: Endpoint, view: ReplyView) => boolean;
  /** Receives the zxid at which a refused request was ordered in the log; 0 if it was not. */
  readonly onOrdered: (zxid: bigint) => void;
  /** Asks a server other than the silent one who the leader is, and updates the router. */
  readonly askAnother: (silent: Endpoint) => void;
}

/**
 * Runs one unary request about the cluster. It tries one server after another until one responds,
 * the caller aborts, or the deadline passes. Znode reads and writes use a session stream instead.
 */
export class UnaryCall<I extends DescMessage, O extends DescMessage, T> {
  readonly #question: UnaryRequest<I, O, T>;
  readonly #context: CallContext;
  readonly #options: UnaryCallOptions;
  readonly #rounds: RetryRounds;
  readonly #call: CallAttempts;
  #attemptTimeoutMs: number;
  /** The request asks one server about itself, so any cluster UUID is acceptable. */
  #asksOne = false;
  #throttled = 0;

  constructor(question: UnaryRequest<I, O, T>, context: CallContext, options: UnaryCallOptions) {
    this.#question = question;
    this.#context = context;
    this.#options = options;
    this.#attemptTimeoutMs = options.attemptTimeoutMs;
    const { path, route, write } = question;
    const server = route?.kind === 'server' ? route.serverId : undefined;
    this.#call = { ...attemptsOfRead(path), server, root: options.root, kind: write ? 'write' : 'read' };
    this.#rounds = new RetryRounds(options.router);
  }

  /** @throws {@link ZklError} */
  async run(): Promise<T> {
    const rounds = this.#rounds;
    for (;;) {
      const endpoint = this.#options.router.pick(this.#question.route ?? { kind: 'any' }, rounds.tried);
      const { failure, address = '' } = rounds.problem ?? {};
      if (endpoint === undefined) {
        if (failsFast(failure, rounds.pauses > 0) || rounds.isAllTls(failure))
          throw refusalError(this.#call, failure, address);
        await this.#pause(rounds.pauseMs());
        continue;
      }
      if (failure !== undefined && isTooLate(this.#context.remainingMs, this.#context.timeoutMs))
        throw this.#endError('elapsed');
      const call = this.#call;
      const mayBeAppliedBefore = call.mayBeApplied;
      call.mayBeApplied = true;
      const result = (await this.#proofFailure(endpoint)) ?? (await this.#attempt(endpoint));
      if (result.kind === 'answer') return result.message;
      if (hadNoEffect(result)) call.mayBeApplied = mayBeAppliedBefore;
      else if (this.#question.write === 'once') throw failureError(call, result, endpoint.address);
      await this.#recover(endpoint, result);
    }
  }

  /** Makes a single attempt on one server. @throws {@link ZklError} */
  async askOnce(endpoint: Endpoint): Promise<T> {
    this.#attemptTimeoutMs = Number.POSITIVE_INFINITY;
    this.#asksOne = true;
    const result = await this.#attempt(endpoint);
    if (result.kind === 'answer') return result.message;
    throw failureError(this.#call, result, endpoint.address);
  }

  /**
   * Verifies the cluster UUID of a discovered endpoint before it is used. Requests to the
   * ClusterService skip this, because they are how the UUID is found out.
   */
  async #proofFailure(endpoint: Endpoint): Promise<Failure | undefined> {
    if (endpoint.isProven || this.#question.method.parent === ClusterService) return undefined;
    const proof = await this.#until(this.#options.clusterUuids.prove(endpoint));
    return proof?.kind === 'other' ? otherHistoryRefusal() : proof;
  }

  async #until<R>(done: Promise<R>): Promise<R> {
    const waited = await awaitHousekeeping(this.#context, done);
    if (waited.kind === 'result') return waited.value;
    throw this.#endError(waited.kind);
  }

  /** Backs off between rounds, and after a refusal by an overloaded server. */
  async #pause(ms: number): Promise<void> {
    this.#rounds.tried.clear();
    const ended = await this.#context.pause(ms);
    if (ended !== 'elapsed' || this.#context.remainingMs === 0) throw this.#endError(ended);
  }

  async #attempt(endpoint: Endpoint): Promise<Failure | UnaryResult<T>> {
    const { method, request, traffic = 'data' } = this.#question;
    const isForMembers = method.name === ClusterService.method.listMembers.name;
    const connection = endpoint.connectionFor(isForMembers ? undefined : traffic);
    const startedAtMs = performance.now();
    const liveness = new Liveness(connection, this.#attemptTimeoutMs);
    const timeoutMs = toldTimeoutMs(this.#context.remainingMs);
    this.#call.attempts += 1;
    const waited = await this.#context.wait<UnaryResult<MessageShape<O>>>(
      liveness.lookEveryMs,
      (resolve) => connection.channel.unary(method, create(method.input, request?.()), timeoutMs, resolve),
      () => this.#mayGoOn(endpoint, liveness.look()),
    );
    if (waited.kind === 'result') {
      const result = waited.value;
      if (result.kind !== 'lost') connection.answered();
      const isRepeated = result.kind === 'refused' && endpoint.pair?.onRefused(connection, result.detail?.code);
      return isRepeated ? this.#attempt(endpoint) : this.#onResult(endpoint, result);
    }
    if (waited.kind === 'elapsed' && this.#context.remainingMs > 0) return { kind: 'slow' };
    // An attempt that had too little time proves nothing, so keep the earlier failure as the cause.
    if (this.#rounds.problem === undefined || performance.now() - startedAtMs >= FAIR_ATTEMPT_MS) {
      this.#rounds.note(endpoint.address, { kind: 'slow' });
    }
    throw this.#endError(waited.kind);
  }

  /**
   * Whether to keep waiting. A silent leader is abandoned once the other servers report a new one.
   */
  #mayGoOn(endpoint: Endpoint, health: Health): boolean {
    if (health !== 'suspect' || this.#question.route?.kind !== 'leader') return health !== 'dead';
    if (this.#options.router.isLedByOtherThan(endpoint)) return false;
    this.#options.askAnother(endpoint);
    return true;
  }

  #onResult(endpoint: Endpoint, result: UnaryResult<MessageShape<O>>): UnaryResult<T> {
    if (result.kind === 'refused') this.#options.tokens?.onRefused(result.detail?.code);
    if (result.kind !== 'answer') {
      if (this.#question.isNew !== true || !isUnknownMethod(result)) return explained(result);
      const message = 'The server runs an earlier release that does not support this call: upgrade the server';
      return { ...tooOldRefusal(), message };
    }
    try {
      const view = viewOf(this.#question.method.output, result.message);
      const message = this.#question.result(result.message, endpoint.address);
      if (view === undefined || this.#options.onView(endpoint, view)) endpoint.succeeded();
      else if (!this.#asksOne) return otherHistoryRefusal();
      return { kind: 'answer', message };
    } catch (error) {
      if (!(error instanceof MalformedReply)) throw error;
      return garbled(error.message);
    }
  }

  /**
   * Prepares the next attempt after a failure.
   *
   * @throws {@link ZklError} if the failure is final.
   */
  async #recover(endpoint: Endpoint, failure: Failure): Promise<void> {
    if (failure.kind === 'refused' && !isTlsFailure(failure)) return this.#onRefused(endpoint, failure);
    if (failure.kind === 'slow') this.#attemptTimeoutMs *= 2;
    if (this.#rounds.failed(endpoint, failure)) throw failureError(this.#call, failure, endpoint.address);
  }

  async #onRefused(endpoint: Endpoint, refusal: Refusal): Promise<void> {
    const { detail } = refusal;
    if (detail?.retryable !== true) {
      endpoint.succeeded();
      this.#options.onOrdered(detail?.zxid ?? 0n);
      throw refusalError(this.#call, refusal, endpoint.address);
    }
    this.#rounds.note(endpoint.address, refusal);
    if (isClusterWide(detail.code)) {
      endpoint.succeeded();
      this.#throttled += 1;
      return this.#pause(backoffMs(this.#throttled));
    }
    if (detail.code === 'OTHER_HISTORY') return this.#onOtherUuid(endpoint);
    this.#options.router.refused(endpoint, detail.leaderId);
    this.#rounds.tried.add(endpoint);
  }

  /** Handles a different cluster UUID: waits until the client has decided which to use. */
  async #onOtherUuid(endpoint: Endpoint): Promise<void> {
    const { clusterUuids } = this.#options;
    const { changes } = clusterUuids;
    await this.#until(clusterUuids.settle(endpoint));
    if (clusterUuids.refusal) throw refusalError(this.#call, clusterUuids.refusal, endpoint.address);
    if (clusterUuids.changes === changes) this.#rounds.tried.add(endpoint);
    else this.#rounds.tried.clear();
  }

  #endError(ended: Ended): ZklError {
    if (ended === 'elapsed') {
      return deadlineError(this.#call, this.#context, this.#rounds.problem);
    }
    return interruptedError(this.#call, this.#context, ended);
  }
}

function hadNoEffect(failure: Failure): boolean {
  return failure.kind === 'lost'
    ? !failure.sent
    : failure.kind === 'refused' && failure.detail?.outcome === Outcome.REJECTED;
}

/**
 * The timeout to send to the server. It is rounded down so that the server responds before the
 * deadline, and so that the header value repeats and compresses to a byte or two.
 */
function toldTimeoutMs(remainingMs: number): number {
  const stepMs = remainingMs > 1_000 ? 100 : 1;
  return Math.max(1, Math.floor(remainingMs / stepMs) * stepMs);
}
