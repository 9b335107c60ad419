import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { ClusterService } from '@zkl/protocol';
import type { UnaryResult } from '../channel/channel.js';
import type { ZklError } from '../api/zkl-error.js';
import { backoffMs } from './backoff.js';
import type { Endpoint } from './endpoint.js';
import type { Histories } from './histories.js';
import type { Router } from './router.js';
import type { CallContext, Ended } from './call-context.js';
import {
  deadlineError,
  failureError,
  garbledError,
  interruptedError,
  leavesOpen,
  otherHistoryRefusal,
  refusalError,
  isToldAtOnce,
  tooOldRefusal,
  type CallHistory,
  type Failure,
} from '../errors/call-failure.js';
import { Liveness, type Health } from './liveness.js';
import { GarbledReply, type Question, type ReplyView } from './question.js';
import { isTooLate } from './too-late.js';
import { explained, isUnknownMethod } from '../channel/call-results.js';

/** Answers without sense that one call bears, from whichever servers, before it rejects with `PROTOCOL`. */
const GARBLED_MAX = 3;
/** An attempt that had less time, in milliseconds, before the deadline cannot be held against the server. */
const FAIR_ATTEMPT_MS = 250;
/** A server that did not answer in time is left alone for this long, in milliseconds, while others are there. */
const SLOW_SERVER_PENALTY_MS = 1_000;
/** Refusals of a server that serves, but not this request now: another server would say the same. */
const WAIT_CODES: ReadonlySet<string> = new Set(['THROTTLED', 'DISK_FULL', 'TOO_MANY_CLIENTS', 'TOO_MANY_REQUESTS']);

/** What all calls of a client share. */
export interface CallRunOptions {
  readonly router: Router;
  readonly histories: Histories;
  readonly attemptTimeoutMs: number;
  /** See `CallHistory.root`. */
  readonly root: string;
  /** A reply told of the cluster. False: it is of other data than the client works with. */
  readonly onView: (endpoint: Endpoint, view: ReplyView) => boolean;
  /** A refusal told where in the log it is ordered; 0 when it is not. */
  readonly onOrdered: (zxid: bigint) => void;
  /** Asks another server than a silent one who leads, for the router to know. */
  readonly askAnother: (silent: Endpoint) => void;
}

/**
 * One question about the cluster: asked of one server after another until one answers, the caller
 * has enough, or the deadline passes. What is written and read goes by a session stream.
 *
 * A *round* tries each server once, those that are well first, without a pause in between. The
 * pauses between rounds grow.
 */
export class CallRun<I extends DescMessage, O extends DescMessage, T> {
  readonly #question: Question<I, O, T>;
  readonly #context: CallContext;
  readonly #options: CallRunOptions;
  readonly #tried = new Set<Endpoint>();
  readonly history: CallHistory;
  #attemptTimeoutMs: number;
  /** One server is asked about itself, whatever it serves. */
  #asksOne = false;
  #garbled = 0;
  #throttled = 0;
  #round = 0;
  /** The round in which a server last said why it cannot serve. */
  #refusedInRound = -2;

  constructor(question: Question<I, O, T>, context: CallContext, options: CallRunOptions) {
    this.#question = question;
    this.#context = context;
    this.#options = options;
    this.#attemptTimeoutMs = options.attemptTimeoutMs;
    const { path, route } = question;
    const server = route.kind === 'server' ? route.serverId : undefined;
    const { root } = options;
    this.history = { kind: 'read', path, server, root, attempts: 0, unsettled: false, last: undefined };
  }

  /** @throws {@link ZklError} */
  async run(): Promise<T> {
    for (;;) {
      const endpoint = this.#options.router.pick(this.#question.route, this.#tried);
      if (endpoint === undefined) {
        const { last } = this.history;
        if (last !== undefined && isToldAtOnce(last.failure)) {
          throw refusalError(this.history, last.failure, last.address);
        }
        this.#tried.clear();
        this.#round += 1;
        await this.#pause(this.#round);
        continue;
      }
      if (this.history.last !== undefined && isTooLate(this.#context.remainingMs, this.#context.timeoutMs))
        throw this.#endError('elapsed');
      const unproven = await this.#proofFailure(endpoint);
      const result = unproven ?? (await this.#attempt(endpoint));
      if (result.kind === 'answer') {
        const answer = this.#accept(endpoint, result.message);
        if (answer.kind === 'accepted') return answer.value;
        await this.#recover(endpoint, answer);
      } else await this.#recover(endpoint, result);
    }
  }

  /** One attempt at one server, without any other. @throws {@link ZklError} */
  async askOnce(endpoint: Endpoint): Promise<T> {
    this.#attemptTimeoutMs = Number.POSITIVE_INFINITY;
    this.#asksOne = true;
    const result = await this.#attempt(endpoint);
    const answer = result.kind === 'answer' ? this.#accept(endpoint, result.message) : result;
    if (answer.kind === 'accepted') return answer.value;
    throw failureError(this.history, answer, endpoint.address);
  }

  /** Has a server at an address that only the cluster told say what it serves, before it is asked for that. Who asks what it serves asks anybody. */
  async #proofFailure(endpoint: Endpoint): Promise<Failure | undefined> {
    if (endpoint.isProven || this.#question.method.parent === ClusterService) return undefined;
    const proof = await this.#until(this.#options.histories.prove(endpoint));
    return proof?.kind === 'other' ? otherHistoryRefusal() : proof;
  }

  async #until<R>(done: Promise<R>): Promise<R> {
    const waited = await this.#context.wait<R>(Number.POSITIVE_INFINITY, (resolve) => {
      void done.then(resolve);
      return () => undefined;
    });
    if (waited.kind === 'result') return waited.value;
    throw this.#endError(waited.kind);
  }

  /** Between one round and the next, and after a refusal of a server that has too much to do. */
  async #pause(times: number): Promise<void> {
    const ended = await this.#context.pause(backoffMs(times));
    if (ended !== 'elapsed' || this.#context.remainingMs === 0) throw this.#endError(ended);
  }

  async #attempt(endpoint: Endpoint): Promise<Failure | (UnaryResult<MessageShape<O>> & { kind: 'answer' })> {
    const { history } = this;
    const startedAtMs = performance.now();
    const liveness = new Liveness(endpoint, this.#attemptTimeoutMs);
    let sent = false;
    history.attempts += 1;
    const waited = await this.#context.wait<UnaryResult<MessageShape<O>>>(
      liveness.lookEveryMs,
      (resolve) => {
        const { method, request } = this.#question;
        const cancel = endpoint.channel.unary(method, request(), toldTimeoutMs(this.#context.remainingMs), resolve);
        return () => (sent = cancel());
      },
      () => this.#mayGoOn(endpoint, liveness.look()),
    );
    if (waited.kind === 'result' && waited.value.kind !== 'lost') endpoint.answered();
    if (waited.kind === 'result') return understood(waited.value, this.#question.isNew === true);
    if (waited.kind === 'elapsed' && this.#context.remainingMs > 0) {
      return { kind: 'slow', sent };
    }
    const failure: Failure = { kind: 'slow', sent };
    // An attempt that had no time says nothing: what was met before does.
    if (history.last === undefined || performance.now() - startedAtMs >= FAIR_ATTEMPT_MS) this.#note(endpoint, failure);
    else history.unsettled ||= sent;
    throw this.#endError(waited.kind);
  }

  /** A server that may be frozen is left when the others have another leader. */
  #mayGoOn(endpoint: Endpoint, health: Health): boolean {
    if (health !== 'suspect' || this.#question.route.kind !== 'leader') return health !== 'dead';
    if (this.#options.router.isLedByOtherThan(endpoint)) return false;
    this.#options.askAnother(endpoint);
    return true;
  }

  #accept(
    endpoint: Endpoint,
    message: MessageShape<O>,
  ): { kind: 'accepted'; value: T } | (Failure & { kind: 'garbled' | 'refused' }) {
    try {
      const view = this.#question.view(message);
      const value = this.#question.result(message, endpoint.address);
      if (this.#options.onView(endpoint, view)) this.#options.router.succeeded(endpoint);
      else if (!this.#asksOne) return otherHistoryRefusal();
      return { kind: 'accepted', value };
    } catch (error) {
      if (!(error instanceof GarbledReply)) throw error;
      return { kind: 'garbled', reason: error.message, cause: undefined };
    }
  }

  /** Prepares the next attempt after a failed one. @throws {@link ZklError} when there must be none. */
  async #recover(endpoint: Endpoint, failure: Failure): Promise<void> {
    if (failure.kind === 'refused') return this.#onRefused(endpoint, failure);
    this.#note(endpoint, failure);
    this.#options.router.failed(endpoint, failure.kind === 'slow' ? SLOW_SERVER_PENALTY_MS : undefined);
    if (failure.kind === 'slow') this.#attemptTimeoutMs *= 2;
    if (failure.kind === 'garbled') {
      this.#garbled += 1;
      if (this.#garbled >= GARBLED_MAX) throw garbledError(this.history, failure, endpoint.address);
    }
    this.#tried.add(endpoint);
  }

  async #onRefused(endpoint: Endpoint, refusal: Failure & { kind: 'refused' }): Promise<void> {
    const code = refusal.detail?.code ?? '';
    if (refusal.detail?.retryable !== true || refusal.detail.code === 'TOO_MANY_SESSIONS') {
      this.#options.router.succeeded(endpoint);
      this.#options.onOrdered(refusal.detail?.zxid ?? 0n);
      throw refusalError(this.history, refusal, endpoint.address);
    }
    this.#note(endpoint, refusal);
    if (WAIT_CODES.has(code)) {
      this.#options.router.succeeded(endpoint);
      this.#throttled += 1;
      await this.#pause(this.#throttled);
      return this.#tried.clear();
    }
    if (code === 'OTHER_HISTORY') return this.#onOtherHistory(endpoint);
    this.#options.router.refused(endpoint, refusal.detail.leaderId);
    this.#tried.add(endpoint);
    return undefined;
  }

  /** Goes on where the data are that the client works with, or with those that have taken their place. */
  async #onOtherHistory(endpoint: Endpoint): Promise<void> {
    const { histories } = this.#options;
    const { changes } = histories;
    await this.#until(histories.settle(endpoint));
    if (histories.changes === changes) this.#tried.add(endpoint);
    else this.#tried.clear();
  }

  #note(endpoint: Endpoint, failure: Failure): void {
    this.history.unsettled ||= leavesOpen(failure);
    if (failure.kind === 'refused') this.#refusedInRound = this.#round;
    // What a server says of the cluster (NO_QUORUM) tells more than that another one is not there.
    else if (failure.kind === 'lost' && this.#refusedInRound >= this.#round - 1) return;
    this.history.last = { failure, address: endpoint.address };
  }

  #endError(ended: Ended): ZklError {
    if (ended === 'elapsed') {
      return deadlineError(this.history, this.#context, this.history.last);
    }
    return interruptedError(this.history, this.#context, ended);
  }
}

/**
 * What a server is told of the deadline: rounded down, so that it answers before, and so that the header is mostly the same and
 * compressed to a byte or two.
 */
function toldTimeoutMs(remainingMs: number): number {
  const stepMs = remainingMs > 1_000 ? 100 : 1;
  return Math.max(1, Math.floor(remainingMs / stepMs) * stepMs);
}

/** @param isNew - See {@link Question.isNew}. */
function understood<T>(result: UnaryResult<T>, isNew: boolean): UnaryResult<T> {
  if (result.kind === 'answer') return result;
  if (!isNew || !isUnknownMethod(result)) return explained(result);
  const message = 'The server runs an earlier release, which does not know this call: upgrade it';
  return { ...tooOldRefusal(), message };
}
