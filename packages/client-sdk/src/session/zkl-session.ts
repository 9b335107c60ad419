import type { SessionId } from '@zkl/wire';
import { Caller } from '../client/caller.js';
import type { ClusterAccess } from '../cluster/cluster-access.js';
import { ZklCalls } from '../calls/zkl-calls.js';
import { toBigint } from '../codec/zxid.js';
import { isZklError, makeError, type ZklError } from '../api/zkl-error.js';
import type { CallOptions } from '../api/call-options.js';
import type { HistoryChange } from '../cluster/histories.js';
import type { PipelineSession } from '../stream/pipeline-session.js';
import type { ClientObserver } from '../telemetry/client-observer.js';
import { ExpiryClock } from './expiry-clock.js';
import { pingDelayMs } from './ping-delay.js';
import type { Session, SessionState } from '../api/session.js';
import { StateFeed } from './state-feed.js';
import type { SteadyClock } from './steady-clock.js';

/** Refusals that say that there is no such session for this client. */
const FINAL_CODES: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'SESSION_MOVED', 'AUTH_FAILED']);

/**
 * How often the clock is looked at, at least, in milliseconds: timers do not count the time in
 * which the machine slept.
 */
const LOOK_MS = 1_000;

/** What servers say by default of a session that ends with its connection: see AttachWelcome. */
const ENDS_WITH_CONNECTION_MS = 2_000;

/** What a session is made of. */
export interface ZklSessionInit {
  readonly id: SessionId;
  readonly secret: Uint8Array;
  readonly timeoutMs: number;
  readonly clock: SteadyClock;
  /** When the request was sent that opened it, on that clock. */
  readonly sentAtMs: number;
  readonly endsWithConnection: boolean;
  readonly onEnd: () => void;
}

/** {@link Session} */
export class ZklSession extends ZklCalls implements Session {
  readonly id: bigint;
  readonly timeoutMs: number;
  protected readonly caller: Caller;
  readonly #clusterAccess: ClusterAccess;
  readonly #clock: SteadyClock;
  readonly #expiry: ExpiryClock;
  readonly #feed = new StateFeed<SessionState>('suspended');
  readonly #controller = new AbortController();
  readonly #onEnd: () => void;
  #attachment = 0n;
  #attachingSinceMs = 0;
  /** How long it may be believed in without a stream; 0: for its timeout. */
  #endsWithConnectionMs = 0;
  #pingTimer: ReturnType<typeof setTimeout> | undefined;
  #expiryTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(clusterAccess: ClusterAccess, init: ZklSessionInit) {
    super();
    this.#clusterAccess = clusterAccess;
    this.id = toBigint(init.id);
    this.timeoutMs = init.timeoutMs;
    this.#onEnd = init.onEnd;
    this.#clock = init.clock;
    this.#expiry = new ExpiryClock(init.timeoutMs, init.sentAtMs);
    this.caller = new Caller(clusterAccess, this.#pipelineSession(init));
    this.#armExpiry();
    this.#armPing();
    this.caller.pipeline.want();
  }

  /** For recipes. */
  get observer(): ClientObserver | undefined {
    return this.#clusterAccess.options.observer;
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
    if (this.#isOver) return;
    const timeoutMs = Math.max(1, Math.floor(Math.min(this.remainingMs, this.#clusterAccess.options.timeoutMs)));
    // First here: once it is closed there, what it owned may be somebody else's.
    this.#finish('closed', this.#error('SESSION_EXPIRED', 'was closed'));
    try {
      await this.#close({ timeoutMs, ...options });
    } catch (error) {
      if (!isZklError(error)) throw error;
      // It expires by itself.
    } finally {
      this.#release();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The client is closed: nothing more can be sent. The session expires by itself. */
  abandon(): void {
    this.#finish('closed', this.#error('SESSION_EXPIRED', 'was closed with its client'));
    this.#release();
  }

  /** The data behind the client are not those any more that the session is of. */
  onHistory(kind: HistoryChange['kind']): void {
    this.#expire('SESSION_EXPIRED', `has expired: the cluster's data were ${kind}`);
  }

  /** The server to be on has changed. */
  reroute(): void {
    this.caller.pipeline.reroute();
  }

  get #isOver(): boolean {
    return this.#feed.state === 'expired' || this.#feed.state === 'closed';
  }

  #pipelineSession({ id, secret, endsWithConnection }: ZklSessionInit): PipelineSession {
    return {
      id,
      secret,
      endsWithConnection,
      nextAttachment: () => {
        this.#attachingSinceMs = this.#clock.nowMs();
        // A server may obey before its welcome arrives.
        if (endsWithConnection) this.#endsWithConnectionMs ||= ENDS_WITH_CONNECTION_MS;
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
        // A refusal is an error of its call. If the next stream does not stand, that is told.
        if (!isServed) this.#setState('suspended');
      },
      onLost: () => {
        if (this.#endsWithConnectionMs === 0) return;
        // The cluster may have ended it already.
        this.#expiry.endBy(this.#clock.nowMs() + this.#endsWithConnectionMs);
        this.#armExpiry();
      },
      onRefused: (code) => {
        if (!FINAL_CODES.has(code)) return false;
        // It was closed, and only the reply to that was lost: nothing is left to wait for.
        if (this.#isOver) this.#release();
        else this.#expire(code, 'is no longer valid, according to the cluster');
        return true;
      },
      onUnsupported: () => this.caller.turnToRequests(),
      silenceMs: () => this.timeoutMs / 3,
      isWaiting: () => this.#expiry.isWaiting,
    };
  }

  #setState(state: 'connected' | 'suspended'): void {
    this.#checkClock();
    if (!this.#isOver) this.#feed.set(state);
  }

  #armPing(): void {
    this.#pingTimer = setTimeout(this.#onPingTimer, pingDelayMs(this.timeoutMs, Date.now()));
  }

  readonly #onPingTimer = (): void => {
    this.#checkClock();
    const { pipeline } = this.caller;
    if (this.#isOver) return;
    this.#armPing();
    if (pipeline.isOpen) pipeline.ping(this.#expiry.sent(this.#clock.nowMs()));
    else pipeline.want();
  };

  #close(options: CallOptions): Promise<void> {
    return this.caller.write({ kind: 'sessionClose' }, undefined, 0, () => undefined, options);
  }

  #checkClock(): void {
    if (!this.#isOver && this.#clock.nowMs() >= this.#expiry.expiresAtMs) {
      const failure = this.caller.pipeline.problem?.failure;
      const why = failure?.kind === 'refused' && failure.detail ? `; it was refused with ${failure.detail.code}` : '';
      this.#expire('SESSION_EXPIRED', `has expired: the cluster did not confirm it for ${this.timeoutMs} ms${why}`);
    }
  }

  #armExpiry(): void {
    clearTimeout(this.#expiryTimer);
    if (this.#isOver) return;
    const leftMs = Math.ceil(this.#expiry.expiresAtMs - this.#clock.nowMs());
    this.#expiryTimer = setTimeout(() => this.#onExpiryTimer(), Math.min(LOOK_MS, Math.max(1, leftMs)));
  }

  #onExpiryTimer(): void {
    const look = (): void => {
      this.#checkClock();
      this.#armExpiry();
    };
    // If this process stood still, a confirmation may wait in the socket. Whoever looks meanwhile looks at the clock.
    if (this.#clock.nowMs() < this.#expiry.expiresAtMs) look();
    else this.caller.pipeline.afterInput(look);
  }

  /** @param what - What became of the session, in words. */
  #expire(code: string, what: string): void {
    if (this.#isOver) return;
    this.#finish('expired', this.#error(code, what));
    this.#release();
  }

  #finish(state: 'expired' | 'closed', error: ZklError): void {
    if (this.#isOver) return;
    clearTimeout(this.#pingTimer);
    clearTimeout(this.#expiryTimer);
    this.#feed.end(state);
    this.#controller.abort(error);
  }

  #error(code: string, what: string): ZklError {
    const message = `The session 0x${this.id.toString(16)} ${what}`;
    const hint = 'Its ephemeral znodes are deleted, or soon will be: open a new session';
    return makeError({ code, message, outcome: 'rejected', hint });
  }

  #release(): void {
    const reason = this.#controller.signal.reason as ZklError;
    this.caller.end(reason, this.#feed.state === 'closed');
    this.#onEnd();
  }
}
