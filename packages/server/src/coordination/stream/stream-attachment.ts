import { compareZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { Permit } from '../../security/auth/permit.ts';
import type { RollbackDetector } from '../rollback/rollback-detector.ts';
import type { AccessVerdict, SessionAccess, SessionCredentials } from '../session/session-access.ts';
import {
  TOUCH_OVERLAP_MS,
  touchBatchDelayMs,
  type SessionToucher,
  type TouchOutcome,
} from '../session/heartbeat-forwarder.ts';

/**
 * The version of the binary encoding of stream operations and replies that this server supports.
 */
export const STREAM_LAYOUT = 1;

/** How long a new stream waits for this server to apply the last zxid that the client has seen. */
const APPLY_WAIT_MS = 1_000;
/** How long a new stream waits for the leader to confirm the first heartbeat of its session. */
const TOUCH_WAIT_MS = 5_000;

/** The first message that a client sends on a stream. */
export interface StreamHello {
  /** The session id and secret. Undefined for a stream without a session. */
  readonly credentials: SessionCredentials | undefined;
  /** The client increments this number each time it attaches the session to a server. */
  readonly attachment: number;
  readonly lastSeen: Zxid;
  readonly layout: number;
  /** The cluster UUID that the client expects. Empty if it does not know one yet. */
  readonly history: Uint8Array;
  /** True if the session should expire as soon as the client's side of the connection closes. */
  readonly endsWithConnection: boolean;
  readonly clientName?: string;
  readonly reportsWaits?: boolean;
}

/** The server components needed to attach a session to a stream. */
export interface AttachmentDependencies {
  readonly access: SessionAccess;
  readonly toucher: SessionToucher;
  readonly rollbacks: Pick<RollbackDetector, 'whenChecked' | 'sessionFailure' | 'streamFailure' | 'isLost'>;
  /** Whether this server can reach enough members to form a quorum. */
  readonly quorumReachable: () => boolean;
}

/** Callbacks from a `StreamAttachment` to the stream that owns it. */
export interface AttachmentEvents {
  /**
   * The stream may open: its session, if any, has the right secret and was confirmed by the leader.
   */
  onAttached(timeoutMs: number): void;
  /** All pings up to this number are confirmed, so the stream may send the pong to the client. */
  onPong(number: number): void;
  /** Attaching or a later heartbeat failed, so the stream must close with this failure. */
  onFailed(failure: Failure): void;
}

/** The SDK sends this many heartbeats in a session timeout. Further ones wait. */
export const TOUCHES_IN_FLIGHT_MAX = 4;

const TOUCH_FAILURES: Readonly<Record<Exclude<TouchOutcome, 'alive'>, Failure>> = {
  expired: rejected('SESSION_EXPIRED'),
  moved: rejected('SESSION_MOVED'),
  overloaded: rejected('THROTTLED'),
};

/**
 * Binds a session to a stream: verifies the session's secret when the stream opens, then forwards
 * the client's pings to the leader as heartbeats. A ping gets its pong only after the leader has
 * confirmed the heartbeat, because the client uses pongs to calculate how long its session is safe.
 */
export class StreamAttachment {
  readonly #dependencies: AttachmentDependencies;
  readonly #events: AttachmentEvents;
  readonly #permit: Permit | undefined;
  #hello: StreamHello | undefined;
  /** The session's stored timeout, or 0 until the secret is verified. */
  #timeoutMs = 0;
  #cancel: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #state: 'new' | 'attaching' | 'attached' | 'ended' = 'new';
  /** The number of the newest ping received from the client. */
  #ping = 0;
  /** The heartbeats that await the leader's confirmation, oldest first. */
  #touches: readonly { readonly ping: number; readonly atMs: number; readonly cancel: () => void }[] = [];

  constructor(dependencies: AttachmentDependencies, events: AttachmentEvents, permit: Permit | undefined) {
    this.#permit = permit;
    this.#dependencies = dependencies;
    this.#events = events;
  }

  /** The id of the stream's session. Undefined for a stream without a session. */
  get session(): Zxid | undefined {
    return this.#hello?.credentials?.session;
  }

  get clientName(): string {
    return this.#hello?.clientName ?? '';
  }

  get reportsWaits(): boolean {
    return this.#hello?.reportsWaits === true;
  }

  get attachment(): number {
    return this.#hello?.attachment ?? 0;
  }

  /**
   * Whether closing the connection expires the session. False until the secret is verified: session
   * ids are public, so anyone could otherwise expire another client's session.
   */
  get endsWithConnection(): boolean {
    return this.#timeoutMs > 0 && this.#hello?.endsWithConnection === true;
  }

  begin(hello: StreamHello): void {
    const failure = helloFailure(hello);
    if (failure !== undefined) return this.#fail(failure);
    this.#hello = hello;
    this.#state = 'attaching';
    // Wait until this server has applied the last zxid that the client saw, so that the client
    // never reads older state than before. A server without a quorum learns of no commits, even for
    // entries on its own disk, so a timeout is reported as NO_QUORUM in that case.
    const { quorumReachable, rollbacks } = this.#dependencies;
    this.#within(APPLY_WAIT_MS, () => rejected(quorumReachable() ? 'NOT_SYNCED' : 'NO_QUORUM'));
    const cancel = rollbacks.whenChecked(hello, (isLost) => (isLost ? this.#onLost(hello) : this.#onSynced()));
    // After a synchronous callback, `#cancel` already belongs to the next step.
    this.#cancel ??= cancel;
    return undefined;
  }

  ping(number: number): void {
    this.#ping = Math.max(this.#ping, number);
    if (this.#state === 'attached') this.#keepAlive();
  }

  end(): void {
    this.#state = 'ended';
    clearTimeout(this.#timer);
    this.#cancel?.();
    for (const { cancel } of this.#touches) cancel();
  }

  #onLost(hello: StreamHello): void {
    const { rollbacks } = this.#dependencies;
    const failure = hello.credentials === undefined ? rollbacks.streamFailure(hello) : rollbacks.sessionFailure(hello);
    if (failure === undefined) this.#attached(0);
    else this.#fail(failure);
  }

  #onSynced(): void {
    const credentials = this.#hello?.credentials;
    if (credentials === undefined) return this.#attached(0);
    clearTimeout(this.#timer);
    const giveUp = this.#dependencies.access.check(
      credentials,
      performance.now() + APPLY_WAIT_MS,
      (verdict) => this.#onVerdict(credentials, verdict),
      { method: 'Attach', permit: this.#permit },
    );
    // `check` may have called back synchronously. Then `#cancel` already belongs to the heartbeat.
    if (this.#timeoutMs === 0) this.#cancel = () => giveUp('cancelled');
    return undefined;
  }

  #onVerdict({ session }: SessionCredentials, verdict: AccessVerdict): void {
    if (this.#state !== 'attaching') return;
    if (verdict.kind === 'refused') return this.#fail(verdict.failure);
    if (verdict.kind === 'gone') return this.#fail(rejected('SESSION_EXPIRED'));
    const refusal = this.#permit?.checkHeartbeat('Attach', verdict.timeoutMs);
    if (refusal !== undefined) return this.#fail(refusal);
    this.#timeoutMs = verdict.timeoutMs;
    this.#failWithoutLeader();
    this.#cancel = this.#dependencies.toucher.touch({ session, attachment: this.attachment }, 0, (outcome) => {
      if (this.#state !== 'attaching') return;
      if (outcome === 'alive') this.#attached(verdict.timeoutMs);
      else this.#fail(TOUCH_FAILURES[outcome]);
    });
    return undefined;
  }

  /** With a leader, the confirmation may be waiting behind large writes. */
  #failWithoutLeader(): void {
    this.#timer = setTimeout(() => {
      if (this.#dependencies.toucher.hasLeader) this.#failWithoutLeader();
      else this.#fail(rejected('NO_LEADER'));
    }, TOUCH_WAIT_MS);
  }

  #attached(timeoutMs: number): void {
    clearTimeout(this.#timer);
    this.#state = 'attached';
    this.#events.onAttached(this.#permit?.reportedTimeoutMs(timeoutMs) ?? timeoutMs);
    if (this.#ping > 0) this.#keepAlive();
  }

  #keepAlive(): void {
    const { session } = this;
    if (session === undefined) return this.#events.onPong(this.#ping);
    const atMs = performance.now();
    const isTooSoon = atMs - (this.#touches.at(-1)?.atMs ?? -Infinity) < TOUCH_OVERLAP_MS;
    if (isTooSoon || this.#touches.length >= TOUCHES_IN_FLIGHT_MAX) return undefined;
    const refusal = this.#permit?.checkHeartbeat('KeepAlive', this.#timeoutMs);
    if (refusal !== undefined) return this.#fail(refusal);
    const covered = this.#ping;
    const touch = { session, attachment: this.attachment };
    const cancel = this.#dependencies.toucher.touch(touch, touchBatchDelayMs(this.#timeoutMs), (outcome) => {
      // A heartbeat that had to be resent can be overtaken, and must not lower the pong's number.
      for (const older of this.#touches) if (older.ping <= covered) older.cancel();
      this.#touches = this.#touches.filter(({ ping }) => ping > covered);
      if (this.#state !== 'attached') return;
      if (outcome !== 'alive') return this.#fail(TOUCH_FAILURES[outcome]);
      this.#events.onPong(covered);
      if (this.#ping > (this.#touches.at(-1)?.ping ?? covered)) this.#keepAlive();
    });
    this.#touches = [...this.#touches, { ping: covered, atMs, cancel }];
    return undefined;
  }

  #within(ms: number, failure: () => Failure): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#fail(failure()), ms);
  }

  #fail(failure: Failure): void {
    if (this.#state === 'ended') return;
    this.end();
    this.#events.onFailed(failure);
  }
}

function helloFailure({ credentials, attachment, layout }: StreamHello): Failure | undefined {
  if (layout !== STREAM_LAYOUT) {
    return rejected('UNIMPLEMENTED', {
      message: `The client's stream encoding is not supported: this server supports only layout version ${STREAM_LAYOUT}. Use a client of a compatible release.`,
    });
  }
  if (credentials === undefined) return undefined;
  const isSession = compareZxid(credentials.session, ZXID_ZERO) > 0 && credentials.session.counter > 0;
  if (isSession && Number.isSafeInteger(attachment) && attachment >= 1) return undefined;
  return rejected('BAD_ARGUMENTS', {
    message: 'Invalid hello message: the session id and the attachment number must be positive integers.',
  });
}
