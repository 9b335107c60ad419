import { TIMER_MS_MAX, type CommandReader, type ErrorCode, type Result } from '@zkl/wire';
import type { AuditEntry, AuditLog } from '../audit-log.js';
import { rejected, shownPath, type Failure } from '../../base/failure.js';
import { linesOfWrite } from './audit-write.js';
import { ANYONE } from './caller.js';
import { identify, type Identity, type Origin, type Trust } from './identify.js';
import { lackOf, lackOfCommand, type Lack } from './lacks.js';
import { KIND_NEEDS, METHOD_NEEDS, UNKNOWN, type Line } from './needs.js';
import type { Refusals } from './refusals.js';
import { CLOCK_TOLERANCE_MS } from './signed-tokens.js';
import type { ShownToken } from './tokens.js';

/** What all permits of a server share. */
export interface PermitIssuer {
  readonly trust: Trust;
  readonly audit: AuditLog;
  readonly refusals: Refusals;
  /** The permits that somebody listens to. Each is refreshed when the trust changes. */
  readonly held: Set<Permit>;
  readonly hasPolicy: boolean;
  /** Checks the signature of a token, if it has one. Never rejects. */
  check(token: string, origin: Origin): ShownToken | Promise<ShownToken>;
}

/** Who knows a client id gets the answers that are kept under it, so it must be hard to guess. */
const CLIENT_ID_CHARS_MIN = 22;
const SHORT_ID = `With a policy a client id has at least ${CLIENT_ID_CHARS_MIN} characters: choose them at random.`;
const OTHER_CALLER = 'The new token is of another caller than the one before: connect again.';
const LINE_GONE = 'The certificate fits no caller of the policy any more.';

/** The wall clock may be set while a timer runs, so a token is looked at this often. */
const EXPIRY_LOOK_MS = 10_000;

/**
 * What one direct connection, or one HTTP request, may do. Each question is answered with undefined
 * for yes, or with the failure to tell, which is counted and audited by then.
 */
export class Permit {
  readonly origin: Origin;
  readonly #issuer: PermitIssuer;
  #token: ShownToken | undefined;
  #trust: Trust;
  #identity: Identity;
  #isRevoked = false;
  #listeners: Set<() => void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(issuer: PermitIssuer, origin: Origin, token?: ShownToken) {
    this.origin = origin;
    this.#issuer = issuer;
    this.#token = token;
    this.#trust = issuer.trust;
    this.#identity = identify(this.#trust, origin, token);
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** Its credentials counted once, and never will again. */
  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  get isEnforced(): boolean {
    return this.#trust.policy.content.enforce;
  }

  get auditsWrites(): boolean {
    return this.#issuer.audit.wantsChanges;
  }

  /** For how long the token holds; 0 for ever. The tolerance is told only once it has begun. */
  get tokenHoldsMs(): number {
    const { untilMs } = this.#identity;
    if (untilMs === undefined) return 0;
    const leftMs = Math.floor(untilMs - Date.now());
    return Math.max(1, Math.min(TIMER_MS_MAX, leftMs > CLOCK_TOLERANCE_MS ? leftMs - CLOCK_TOLERANCE_MS : leftMs));
  }

  /** Judges a call by its path, such as `/zkl.v1.ZnodeService/Get`. */
  checkMethod(path: string): Failure | undefined {
    const need = METHOD_NEEDS.get(path) ?? 'to be a server';
    return need === 'nothing' ? undefined : this.check({ method: path.slice(path.lastIndexOf('/') + 1), need });
  }

  /** Judges by a line of the table. A line that is missing is refused. */
  check(line: Line | undefined, path?: string): Failure | undefined {
    // A request may have waited. What is listened to is refreshed anyway.
    if (this.#listeners === undefined) this.refresh();
    const asked = line ?? UNKNOWN;
    const { caller, problem } = this.#identity;
    const wrong = problem === undefined ? undefined : this.#refuse('CREDENTIALS_REFUSED', asked.method, problem);
    return wrong ?? this.#refuseLack(lackOf(caller, asked, path));
  }

  /** Judges the command that the reader has read. */
  checkCommand(reader: CommandReader): Failure | undefined {
    const { caller, problem } = this.#identity;
    const wrong = problem === undefined ? undefined : this.#refuse('CREDENTIALS_REFUSED', methodOf(reader), problem);
    const failure = wrong ?? this.#refuseLack(lackOfCommand(caller, reader));
    if (failure !== undefined || !reader.hasWriteId) return failure;
    const isLong = reader.clientChars >= CLIENT_ID_CHARS_MIN;
    return isLong ? undefined : this.#refuse('BAD_ARGUMENTS', methodOf(reader), SHORT_ID);
  }

  /** Audits a write that was passed on, with its result or with why there is none. */
  auditWrite(operation: Uint8Array, outcome: Result | ErrorCode): void {
    if (!this.auditsWrites) return;
    for (const line of linesOfWrite(operation, outcome)) this.#issuer.audit.changed({ ...this.#who(), ...line });
  }

  /** Takes a token for all later calls. When a renewal is refused, the token before counts on. */
  async authenticate(text: string): Promise<Failure | undefined> {
    if (!this.#issuer.hasPolicy) return undefined;
    const token = await this.#issuer.check(text, this.origin);
    this.refresh();
    const before = this.#identity;
    const next = identify(this.#trust, this.origin, token);
    const isRenewal = this.isEnforced && this.#token !== undefined && before.problem === undefined;
    if (isRenewal && next.problem !== undefined)
      return this.#refuse('CREDENTIALS_REFUSED', 'Authenticate', next.problem);
    if (isRenewal && next.caller.name !== before.caller.name) this.#revoke(OTHER_CALLER);
    else if (!this.#isRevoked) {
      this.#token = token;
      this.#become(next);
    }
    return this.check({ method: 'Authenticate' });
  }

  /** Looks for its credentials again, if the trust has changed or the token has run out. */
  refresh(): void {
    const { trust } = this.#issuer;
    const before = this.#identity;
    const isCurrent = trust === this.#trust && (before.untilMs === undefined || Date.now() < before.untilMs);
    if (isCurrent || this.#isRevoked) return;
    this.#trust = trust;
    const next = identify(trust, this.origin, this.#token);
    const isNameGone = before.caller.name !== ANYONE && next.caller.name === ANYONE;
    const problem = next.problem ?? (isNameGone ? LINE_GONE : undefined);
    if (this.isEnforced && problem !== undefined) this.#revoke(problem);
    else this.#become(next);
  }

  /**
   * Calls the listener whenever the answers may have changed, and never from within a question.
   * Returns the function that stops this.
   */
  onChange(listener: () => void): () => void {
    if (this.#listeners === undefined) {
      this.#listeners = new Set();
      this.#issuer.held.add(this);
      this.#awaitExpiry();
      if (this.#trust !== this.#issuer.trust) queueMicrotask(() => this.refresh());
    }
    const listeners = this.#listeners.add(listener);
    return () => {
      if (!listeners.delete(listener) || listeners.size > 0) return;
      this.#listeners = undefined;
      this.#issuer.held.delete(this);
      clearTimeout(this.#timer);
    };
  }

  /** The name stays, for the audit log. With a problem no grant counts. */
  #revoke(problem: string): void {
    this.#isRevoked = true;
    this.#become({ ...this.#identity, problem, untilMs: undefined });
  }

  #become(identity: Identity): void {
    this.#identity = identity;
    this.#awaitExpiry();
    for (const listener of this.#listeners ?? []) listener();
  }

  #awaitExpiry(): void {
    clearTimeout(this.#timer);
    const { untilMs } = this.#identity;
    if (untilMs === undefined || this.#listeners === undefined) return;
    const look = (): void => {
      this.refresh();
      this.#awaitExpiry();
    };
    this.#timer = setTimeout(look, Math.max(1, Math.min(EXPIRY_LOOK_MS, untilMs - Date.now()))).unref();
  }

  #refuseLack(lack: Lack | undefined): Failure | undefined {
    if (lack === undefined) return undefined;
    const { method, needs, path } = lack;
    const reason = `${method} needs ${needs}${path === undefined ? '' : ' at this path'}, which the policy does not give to "${this.#identity.caller.name}": see "zkl whoami".`;
    return this.#refuse('NO_AUTH', method, reason, path === undefined ? undefined : shownPath(path));
  }

  #refuse(code: ErrorCode, method: string, reason: string, path?: string): Failure | undefined {
    const { refusals, hasPolicy } = this.#issuer;
    const refusal = { ...this.#who(), method, path, code, reason };
    if (this.isEnforced) {
      refusals.refused(refusal);
      return rejected(code, { message: reason, hint: reason, path });
    }
    if (hasPolicy) refusals.wouldRefuse(refusal);
    return undefined;
  }

  #who(): Pick<AuditEntry, 'caller' | 'by' | 'from'> {
    return { caller: this.#identity.caller.name, by: this.#identity.by, from: this.origin.address };
  }
}

function methodOf({ kind }: CommandReader): string {
  return (KIND_NEEDS.get(kind) ?? UNKNOWN).method;
}
