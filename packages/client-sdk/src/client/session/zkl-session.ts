/**
 * The client side of a session. Locks are safe only if their holder stops trusting its session
 * before the cluster expires it, even when the holder is disconnected or paused. The session
 * therefore sends heartbeats, computes its own earlier expiry from the confirmed ones
 * (`expiry-clock.ts`), and measures it on a clock that keeps running in system sleep
 * (`sleep-aware-clock.ts`).
 */

import { SessionService } from '@zkl/protocol/lean';
import { Caller } from '../../engine/caller.ts';
import type { ClientStreams } from '../../engine/client-streams.ts';
import type { ClusterAccess } from '../../engine/cluster-access.ts';
import { ZklCalls } from '../calls/zkl-calls.ts';
import { toBigint } from '../../base/zxid.ts';
import { isZklError, makeError, type ZklError } from '../../base/api/zkl-error.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import type { HistoryChange } from '../../engine/cluster/cluster-uuids.ts';
import { requireTimeout } from '../../engine/shared/resolve-options.ts';
import { keepAliveOf } from '../../engine/stream/connection/keep-alive-request.ts';
import type { PipelineSession, SessionSettings } from '../../engine/stream/pipeline-session.ts';
import { createInternals, INTERNALS, type Internals, type SessionInternals } from '../internals.ts';
import type { Turn } from '../../engine/stream/connection/stream-lock-waiters.ts';
import { DeferredClose } from '../deferred-close.ts';
import { ExpiryClock } from './expiry-clock.ts';
import { pingDelayMs } from './ping-delay.ts';
import type { Session, SessionState } from '../api/session.ts';
import { StateFeed } from './state-feed.ts';
import type { SteadyClock } from './sleep-aware-clock.ts';
import { backgroundTimeout, ProcessHold } from '../../base/runtime/keep-process-alive.ts';
import { IGNORED_BY_HANDOVERS, isInternalCall } from '../../base/call-markers/ignored-by-handovers.ts';

/** The error codes which mean that this client can no longer use the session. */
const FINAL_CODES: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'SESSION_MOVED', 'AUTH_FAILED']);

/**
 * The maximum interval between expiry checks, in milliseconds. One long timer would not do, because
 * timers do not count time in system sleep.
 */
const LOOK_MS = 1_000;

/** The servers' default for `AttachWelcome.endsWithConnectionMs`, assumed until one reports it. */
export const ENDS_WITH_CONNECTION_MS = 2_000;

/** The part of its timeout that a session must have left when a function starts under a lock. */
const FRESH_SHARE = 0.9;
/** How long the start of that function can be delayed for a heartbeat, in milliseconds. */
const REFRESH_MS = 1_000;

/** The constructor argument of {@link ZklSession}. */
export interface ZklSessionInit extends SessionSettings {
  readonly clock: SteadyClock;
  /** When the request that opened the session was sent, on `clock`. */
  readonly sentAtMs: number;
  readonly onEnd: () => void;
}

/** {@link Session} */
export class ZklSession extends ZklCalls implements Session, SessionInternals {
  readonly id: bigint;
  readonly timeoutMs: number;
  readonly [INTERNALS]: Internals;
  readonly deferredClose: DeferredClose;
  streams: ClientStreams | undefined;
  protected readonly caller: Caller;
  readonly #clusterAccess: ClusterAccess;
  readonly #clock: SteadyClock;
  readonly #expiry: ExpiryClock;
  readonly #feed: StateFeed<SessionState>;
  readonly #hold = new ProcessHold();
  readonly #controller = new AbortController();
  readonly #onEnd: () => void;
  #isIdle = false;
  #refreshing: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  /** When the expiry timer is due. A late timer shows that the event loop was blocked. */
  #lookAtMs = Infinity;
  #blocked: { readonly forMs: number; readonly untilMs: number } | undefined;
  #attachment = 0n;
  #attachingSinceMs = 0;
  /** How long the session is trusted after losing its stream; 0 means until its timeout. */
  #endsWithConnectionMs = 0;
  #pingTimer: ReturnType<typeof setTimeout> | undefined;
  #expiryTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(clusterAccess: ClusterAccess, init: ZklSessionInit) {
    super();
    this.#clusterAccess = clusterAccess;
    this.#feed = new StateFeed<SessionState>('suspended', clusterAccess.options.diagnostics);
    this.#hold.set(true);
    this.id = toBigint(init.id);
    this.timeoutMs = init.timeoutMs;
    this.#onEnd = init.onEnd;
    this.#clock = init.clock;
    this.#expiry = new ExpiryClock(init.timeoutMs, init.sentAtMs);
    this.caller = new Caller(clusterAccess, 'sessions', this.#pipelineSession(init));
    this.deferredClose = new DeferredClose(this.caller, init.timeoutMs);
    this[INTERNALS] = createInternals(this.caller, this);
    this.#armExpiry();
    this.#armPing();
    this.caller.pipeline.ensureOpen();
  }

  awaitTurn(): Turn | undefined {
    return this.caller.pipeline.awaitTurn();
  }

  /** Whether closing the session could give a lock to another client. */
  get mayHandOver(): boolean {
    return !this.#isIdle;
  }

  setIdle(isIdle: boolean): void {
    if (this.#isOver) return;
    this.#isIdle = isIdle;
    this.#hold.set(!isIdle && !this[INTERNALS].drain.isOverdue);
  }

  /** For a closing client that has stopped waiting for its functions. */
  allowExit(): void {
    this.#hold.set(false);
  }

  refresh(): Promise<void> | undefined {
    if (this.remainingMs >= this.timeoutMs * FRESH_SHARE || this.state !== 'connected') return undefined;
    return (this.#refreshing ??= this.#keepAlive()
      .catch(() => undefined)
      .finally(() => (this.#refreshing = undefined)));
  }

  /** Servers confirm this call at once, whereas they batch the pings of streams for 100 ms. */
  async #keepAlive(): Promise<void> {
    const [sentAtMs, attachment] = [this.#clock.nowMs(), this.#attachment];
    const request = () => keepAliveOf(this.caller.pipeline.hello(attachment))!;
    await this.#clusterAccess.askLeader(
      { method: SessionService.method.keepAlive, traffic: 'sessions', request, result: () => undefined },
      { signal: this.signal, timeoutMs: REFRESH_MS },
    );
    // With `endsWithConnection`, the loss of the stream overrides an earlier heartbeat.
    if (this.state === 'connected' && attachment === this.#attachment) this.#expiry.attached(sentAtMs);
  }

  get state(): SessionState {
    this.#checkClock();
    return this.#feed.state;
  }

  get signal(): AbortSignal {
    this.#checkClock();
    return this.#controller.signal;
  }

  get remainingMs(): number {
    return this.#isOver ? 0 : Math.max(0, this.#expiry.expiresAtMs - this.#clock.nowMs());
  }

  states(): AsyncIterable<SessionState> {
    return this.#feed;
  }

  onState(callback: (state: SessionState) => void): () => void {
    return this.#feed.subscribe(callback);
  }

  async close(options: CallOptions = {}): Promise<void> {
    if (!this.#isOver) this.#closed = this.#closeOnce(options);
    await this.#closed;
  }

  async #closeOnce(options: CallOptions): Promise<void> {
    this.#hold.set(true);
    const timeoutMs = Math.max(1, Math.floor(Math.min(this.remainingMs, this.#clusterAccess.options.timeoutMs)));
    // Abort the signal first: once the cluster closes the session, others can take its locks.
    this.#finish('closed', this.#error('SESSION_EXPIRED', 'was closed'));
    try {
      const close = (): Promise<void> => this.#close({ ...IGNORED_BY_HANDOVERS, timeoutMs, ...options });
      const cancel = (): void => {
        this.#release();
        this.deferredClose.onGivenUp();
      };
      const withinMs = requireTimeout('timeoutMs', options?.timeoutMs, timeoutMs);
      const wait = { signal: options?.signal, withinMs, cancel, isRelease: true };
      const { handover } = this.caller;
      const isInternal = isInternalCall({ ...options });
      if (isInternal) handover.followAbandonedWrites(undefined);
      const delayed = isInternal ? undefined : handover.delay(undefined, close, wait);
      await (delayed ?? close());
    } catch (error) {
      if (!isZklError(error)) throw error;
      // Unless the close reaches the cluster later, the session expires on its own.
      if (error.retryable) this.deferredClose.onGivenUp();
    } finally {
      this.#release();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Ends the session locally because the client is closed. The cluster expires it later. */
  abandon(failure?: ZklError): void {
    if (failure !== undefined) this.#finish('expired', failure);
    else this.#finish('closed', this.#error('SESSION_EXPIRED', 'was closed with its client'));
    this.#release();
  }

  /** Expires the session because the client has switched to a new cluster UUID. */
  onUuidChange(kind: HistoryChange['kind']): void {
    this.#expire('SESSION_EXPIRED', `has expired: the cluster's data were ${kind}`);
  }

  onClusterGone(explanation: string): void {
    this.#expire('SESSION_EXPIRED', `has expired. ${explanation}`);
  }

  /** Reconnects if the client has been pinned to a different server. */
  reroute(): void {
    this.caller.pipeline.reroute();
  }

  get #isOver(): boolean {
    return this.#feed.state === 'expired' || this.#feed.state === 'closed';
  }

  #pipelineSession(settings: SessionSettings): PipelineSession {
    return {
      ...settings,
      nextAttachment: () => {
        this.#attachingSinceMs = this.#clock.nowMs();
        // The server may apply `endsWithConnection` before its welcome message reaches us.
        if (settings.endsWithConnection) this.#endsWithConnectionMs ||= ENDS_WITH_CONNECTION_MS;
        return (this.#attachment += 1n);
      },
      onAttached: (endsWithConnectionMs) => {
        this.#endsWithConnectionMs = endsWithConnectionMs;
        this.#expiry.attached(this.#attachingSinceMs);
        this.#setState('connected');
      },
      onPong: (number) => this.#expiry.confirmed(number),
      onDetached: (isServed) => {
        this.#expiry.detached();
        // A stream that is replaced because one call was refused does not suspend the session. If
        // the next stream fails to open, that does.
        if (!isServed) this.#setState('suspended');
      },
      onLost: () => {
        if (this.#endsWithConnectionMs === 0) return;
        // The cluster may already have expired the session.
        this.#expiry.endBy(this.#clock.nowMs() + this.#endsWithConnectionMs);
        this.#armExpiry();
      },
      onRefused: (code) => {
        if (!FINAL_CODES.has(code)) return false;
        // We closed the session and only the reply was lost, so there is nothing left to wait for.
        if (this.#isOver) this.#release();
        else this.#expire(code, 'is no longer valid, according to the cluster');
        return true;
      },
      isWaiting: () => this.#expiry.isWaiting,
      isIdle: () => this.#isIdle,
    };
  }

  #setState(state: 'connected' | 'suspended'): void {
    this.#checkClock();
    if (!this.#isOver) this.#feed.set(state);
  }

  #armPing(): void {
    this.#pingTimer = backgroundTimeout(this.#onPingTimer, pingDelayMs(this.timeoutMs, Date.now()));
  }

  readonly #onPingTimer = (): void => {
    this.#checkClock();
    const { pipeline } = this.caller;
    if (this.#isOver) return;
    this.#armPing();
    if (pipeline.isOpen) pipeline.ping(this.#expiry.sent(this.#clock.nowMs()));
    else pipeline.ensureOpen();
  };

  #close(options: CallOptions): Promise<void> {
    return this.caller.write({ kind: 'sessionClose' }, undefined, 0, () => undefined, options);
  }

  #checkClock(): void {
    if (!this.#isOver && this.#clock.nowMs() >= this.#expiry.expiresAtMs) {
      const failure = this.caller.pipeline.problem?.failure;
      const why = failure?.kind === 'refused' && failure.detail ? `; it was refused with ${failure.detail.code}` : '';
      this.#expire('SESSION_EXPIRED', `has expired: the cluster did not confirm it for ${this.timeoutMs} ms${why}`);
      this.deferredClose.onGivenUp();
    }
  }

  #armExpiry(): void {
    clearTimeout(this.#expiryTimer);
    if (this.#isOver) return;
    const leftMs = Math.ceil(this.#expiry.expiresAtMs - this.#clock.nowMs());
    const delayMs = Math.min(LOOK_MS, this.timeoutMs / 4, Math.max(1, leftMs));
    this.#noteBlocked();
    this.#lookAtMs = this.#clock.nowMs() + delayMs;
    this.#expiryTimer = backgroundTimeout(() => this.#onExpiryTimer(), delayMs);
  }

  /** Remembers a delay of the expiry timer that was long enough to cost a heartbeat. */
  #noteBlocked(): void {
    const untilMs = this.#clock.nowMs();
    const forMs = Math.floor(untilMs - this.#lookAtMs);
    if (forMs >= this.timeoutMs / 3) this.#blocked = { forMs, untilMs };
  }

  /** The end of an expiry's message, if this process was the likely cause. */
  #explainBlocked(): string {
    this.#noteBlocked();
    const blocked = this.#blocked;
    if (blocked === undefined || this.#clock.nowMs() - blocked.untilMs > this.timeoutMs) return '';
    return `. The event loop was blocked, or the process paused, for at least ${blocked.forMs} ms: split synchronous work, or raise sessionTimeoutMs`;
  }

  #onExpiryTimer(): void {
    const look = (): void => {
      this.#checkClock();
      this.#armExpiry();
    };
    // If this process was paused, a confirmation may be waiting in the socket, so process input
    // first. That is safe, because `signal` and `state` check the clock themselves.
    if (this.#clock.nowMs() < this.#expiry.expiresAtMs) look();
    else this.caller.pipeline.afterInput(look);
  }

  /** @param what - The end of the error message, after "The session 0x...". */
  #expire(code: string, what: string): void {
    if (this.#isOver) return;
    const hint = 'Its ephemeral znodes are deleted, or soon will be: open a new session';
    const err = this.#error(code, what + this.#explainBlocked(), hint, this.caller.stalledBy(0));
    this.#finish('expired', err);
    this.#release();
    if (!this.#isIdle) this[INTERNALS].diagnostics.log({ event: 'session_expired', err }, 'A session has expired');
  }

  #finish(state: 'expired' | 'closed', error: ZklError): void {
    if (this.#isOver) return;
    clearTimeout(this.#pingTimer);
    clearTimeout(this.#expiryTimer);
    this.#feed.end(state);
    this.#controller.abort(error);
  }

  #error(code: string, what: string, hint?: string, cause?: unknown): ZklError {
    const message = `The session 0x${this.id.toString(16)} ${what}`;
    return makeError({ code, message, outcome: 'rejected', hint, cause });
  }

  #release(): void {
    const reason = this.#controller.signal.reason as ZklError;
    this.caller.end(reason, this.#feed.state === 'closed');
    this.#hold.set(false);
    this.#onEnd();
  }
}
