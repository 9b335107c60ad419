import { formatZxid, type Zxid } from '@zkl/consensus';
import { KIND_SET_QUOTA, TIMER_MS_MAX, type CommandReader, type ErrorCode, type Result } from '@zkl/wire';
import type { AuditEntry, AuditLog } from '../audit-log.ts';
import { rejected, shownPath, type Failure } from '../../base/errors/request-failure.ts';
import { auditEntriesOf } from './audit-write.ts';
import { ANYONE } from './caller.ts';
import { identify, type Identity, type Origin, type Trust } from './identify-caller.ts';
import { PASSING_PROBLEMS } from './jwt-verifier.ts';
import {
  deletesWithoutAdmin,
  missingRight,
  missingRightForCommand,
  unwritableDepth,
  type MissingRight,
} from './missing-rights.ts';
import { KIND_NEEDS, METHOD_NEEDS, UNKNOWN, type Requirement } from './required-rights.ts';
import type { Refusals } from './denied-call-tracker.ts';
import { hasMark, withMark, withoutMark } from './session-caller-mark.ts';
import { CLOCK_TOLERANCE_MS } from './jwt-verifier.ts';
import { readToken, type PresentedToken } from './bearer-tokens.ts';

/** The state that all permits of a server share. */
export interface PermitIssuer {
  readonly trust: Trust;
  readonly audit: AuditLog;
  readonly refusals: Refusals;
  /**
   * The permits that have change listeners. Each is refreshed when the policy or the JWT keys
   * change.
   */
  readonly held: Set<Permit>;
  readonly hasPolicy: boolean;
  /** Hashes a bearer token, and verifies its signature if it is a JWT. Never rejects. */
  check(token: string, origin: Origin): PresentedToken | Promise<PresentedToken>;
}

/**
 * Anyone who knows a client id can read the responses that are kept for its retries, so the id must
 * be hard to guess.
 */
const CLIENT_ID_CHARS_MIN = 22;
const SHORT_ID = `With a policy, a client id must have at least ${CLIENT_ID_CHARS_MIN} characters: generate it randomly.`;
const OTHER_CALLER = 'The new bearer token belongs to a different caller than the previous one: open a new connection.';
const CERTIFICATE_REMOVED = 'The client certificate no longer matches a caller in the policy.';
const TOKEN_REMOVED = 'The token with which the session was used no longer matches a caller in the policy.';
const NAMED_SESSION =
  'The session counts as opened by a named caller, so "anyone" cannot keep it alive: present the credentials of a caller in the policy, or open a new session.';

/**
 * Token expiry is rechecked at least this often, because the wall clock may be changed while a
 * timer runs.
 */
const EXPIRY_CHECK_MS = 10_000;

/**
 * Authorizes the calls of one direct-protocol connection or one HTTP request. Each check returns
 * undefined if the call is allowed. Otherwise it counts and audits the rejection, and returns the
 * failure to send to the client.
 */
export class Permit {
  readonly origin: Origin;
  readonly #issuer: PermitIssuer;
  #token: PresentedToken | undefined;
  #trust: Trust;
  #identity: Identity;
  #isRevoked = false;
  #listeners: Set<() => void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(issuer: PermitIssuer, origin: Origin, token?: PresentedToken) {
    this.origin = origin;
    this.#issuer = issuer;
    this.#token = token;
    this.#trust = issuer.trust;
    this.#identity = identify(this.#trust, origin, token);
  }

  get identity(): Identity {
    return this.#identity;
  }

  /**
   * True if the credentials were accepted earlier but have become invalid. This is permanent: the
   * client must reconnect.
   */
  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  /** The caller's name in the policy, or `''` without a policy. */
  get callerName(): string {
    return this.#issuer.hasPolicy ? this.#identity.caller.name : '';
  }

  get isEnforced(): boolean {
    return this.#trust.policy.content.enforce;
  }

  get auditsWrites(): boolean {
    return this.#issuer.audit.wantsChanges;
  }

  /**
   * The remaining lifetime of the bearer token, or 0 if it does not expire. The clock tolerance is
   * included only after the nominal expiry has passed.
   */
  get tokenHoldsMs(): number {
    const { untilMs } = this.#identity;
    if (untilMs === undefined) return 0;
    const leftMs = Math.floor(untilMs - Date.now());
    return Math.max(1, Math.min(TIMER_MS_MAX, leftMs > CLOCK_TOLERANCE_MS ? leftMs - CLOCK_TOLERANCE_MS : leftMs));
  }

  /** Authorizes an RPC by its HTTP path, such as `/zkl.v1.ZnodeService/Get`. */
  checkMethod(path: string): Failure | undefined {
    const need = METHOD_NEEDS.get(path) ?? 'to be a server';
    return need === 'nothing' ? undefined : this.check({ method: path.slice(path.lastIndexOf('/') + 1), need });
  }

  /**
   * Authorizes an RPC before its body is read. `checkMethod` runs again when the call is served, so
   * this leaves it to report what a policy with `enforce: false` would reject.
   */
  checkBeforeBody(path: string): Failure | undefined {
    return this.isEnforced ? this.checkMethod(path) : undefined;
  }

  /**
   * Checks a requirement from `required-rights.ts` at `path`. An undefined requirement is denied.
   */
  check(line: Requirement | undefined, path?: string): Failure | undefined {
    // The policy may have changed while the request was queued. A permit with listeners is already
    // refreshed on every change.
    if (this.#listeners === undefined) this.refresh();
    const asked = line ?? UNKNOWN;
    const { caller, problem } = this.#identity;
    const wrong = problem === undefined ? undefined : this.#refuse('CREDENTIALS_REFUSED', asked.method, problem);
    return wrong ?? this.#refuseIfMissing(missingRight(caller, asked, path));
  }

  /** Like `check`, for the parts of a response that are left out rather than rejected. */
  allows(line: Requirement, path?: string): boolean {
    const { caller, problem } = this.#identity;
    return !this.isEnforced || (problem === undefined && missingRight(caller, line, path) === undefined);
  }

  /** Authorizes the write command that `reader` has parsed. */
  checkCommand(reader: CommandReader): Failure | undefined {
    const { caller, problem } = this.#identity;
    const wrong = problem === undefined ? undefined : this.#refuse('CREDENTIALS_REFUSED', methodOf(reader), problem);
    const failure = wrong ?? this.#refuseIfMissing(missingRightForCommand(caller, reader));
    if (failure !== undefined || !reader.hasWriteId) return failure;
    const isLong = reader.clientChars >= CLIENT_ID_CHARS_MIN;
    return isLong ? undefined : this.#refuse('BAD_ARGUMENTS', methodOf(reader), SHORT_ID);
  }

  /** The number of leading path components that this authorized command must not create. */
  requiredDepth(reader: CommandReader): number {
    return this.isEnforced ? unwritableDepth(this.#identity.caller, reader) : 0;
  }

  /** Whether this authorized command needs the mark of `quota-guard-prefix.ts`. */
  mustKeepQuotas(reader: CommandReader): boolean {
    return this.isEnforced && (reader.kind === KIND_SET_QUOTA || deletesWithoutAdmin(this.#identity.caller, reader));
  }

  /**
   * Authorizes a heartbeat. Only a caller who may open a session may keep one alive, and `anyone`
   * may not keep one that a named caller opened. A revoked caller's locks are thus released even
   * though it still knows the session's secret.
   */
  checkHeartbeat(method: string, storedTimeoutMs: number): Failure | undefined {
    const failure = this.check({ method, need: 'write somewhere' });
    if (failure !== undefined || !hasMark(storedTimeoutMs) || this.#identity.caller.name !== ANYONE) return failure;
    return this.#refuse('NO_AUTH', method, NAMED_SESSION);
  }

  /**
   * Returns the timeout to store for a session that this client opens: see
   * `session-caller-mark.ts`.
   */
  storedTimeoutMs(grantedMs: number): number {
    return this.#issuer.hasPolicy ? withMark(grantedMs, this.#identity.caller.name !== ANYONE) : grantedMs;
  }

  /** Returns the session timeout to report to the client. */
  reportedTimeoutMs(storedMs: number): number {
    return this.#issuer.hasPolicy ? withoutMark(storedMs) : storedMs;
  }

  /** Audits an authorized write, with its result or with the error code that it failed with. */
  auditWrite(operation: Uint8Array, outcome: Result | ErrorCode): void {
    if (!this.auditsWrites) return;
    for (const line of auditEntriesOf(operation, outcome)) this.#issuer.audit.changed({ ...this.#who(), ...line });
  }

  /** Audits an authorized call that removes members or transfers leadership. */
  auditMembers(method: string, servers: readonly number[], code: ErrorCode | undefined): void {
    this.#issuer.audit.changed({ ...this.#who(), method, servers, code });
  }

  auditEndSession(session: Zxid, code: ErrorCode | undefined): void {
    this.#issuer.audit.changed({ ...this.#who(), method: 'EndSession', session: formatZxid(session), code });
  }

  /** Audits a call that presented a wrong secret for a session. */
  auditWrongSecret(method: string, session: Zxid): void {
    this.#issuer.audit.refused({ ...this.#who(), method, code: 'AUTH_FAILED', session: formatZxid(session) });
  }

  /** Audits an authorized call that copies the cluster's data, with its error code if it failed. */
  auditRead({ method, path }: Requirement, code?: string): void {
    this.#issuer.audit.read({ ...this.#who(), method, path, code });
  }

  /** The hash of this bearer token, if the policy lists it. JWTs are not considered. */
  knownHashOf(text: string): string | undefined {
    const token = readToken(text);
    return 'hash' in token && this.#issuer.trust.policy.content.owners.token.has(token.hash) ? token.hash : undefined;
  }

  /** Refuses to keep a ZooKeeper session alive whose last token has been revoked. */
  checkSessionToken(method: string, hash: string | undefined): Failure | undefined {
    if (hash === undefined || this.#issuer.trust.policy.content.owners.token.has(hash)) return undefined;
    return this.#refuse('CREDENTIALS_REFUSED', method, TOKEN_REMOVED);
  }

  /**
   * Authenticates all later calls with this bearer token. If a renewal is rejected, the previous
   * token stays in effect.
   */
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

  /**
   * Authenticates the credentials again if the policy or the JWT keys have changed, or if the token
   * has expired.
   */
  refresh(): void {
    const { trust } = this.#issuer;
    const before = this.#identity;
    const isCurrent = trust === this.#trust && (before.untilMs === undefined || Date.now() < before.untilMs);
    if (isCurrent || this.#isRevoked) return;
    this.#trust = trust;
    const next = identify(trust, this.origin, this.#token);
    const isNameGone = before.caller.name !== ANYONE && next.caller.name === ANYONE;
    const problem = next.problem ?? (isNameGone ? CERTIFICATE_REMOVED : undefined);
    if (this.isEnforced && problem !== undefined) this.#revoke(problem);
    else this.#become(next);
  }

  /**
   * Calls the listener whenever the caller's rights may have changed, but never synchronously from
   * a check. Returns a function that removes the listener.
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

  /**
   * Invalidates the credentials, so that every later check fails. The caller's name is kept for the
   * audit log.
   */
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
    this.#timer = setTimeout(look, Math.max(1, Math.min(EXPIRY_CHECK_MS, untilMs - Date.now()))).unref();
  }

  #refuseIfMissing(missing: MissingRight | undefined): Failure | undefined {
    if (missing === undefined) return undefined;
    const { method, needs, path } = missing;
    const reason = `${method} needs ${needs}${path === undefined ? '' : ' at this path'}, which the policy does not give to "${this.#identity.caller.name}": see "zkl whoami".`;
    return this.#refuse('NO_AUTH', method, reason, path === undefined ? undefined : shownPath(path));
  }

  #refuse(code: ErrorCode, method: string, reason: string, path?: string): Failure | undefined {
    const { refusals, hasPolicy } = this.#issuer;
    const refusal = { ...this.#who(), method, path, code, reason };
    if (this.isEnforced) {
      refusals.refused(refusal);
      return rejected(code, {
        message: reason,
        hint: reason,
        path,
        ...(PASSING_PROBLEMS.has(reason) && { needsNewToken: true }),
      });
    }
    if (hasPolicy) refusals.wouldRefuse(refusal);
    return undefined;
  }

  #who(): Pick<AuditEntry, 'caller' | 'by' | 'certificate' | 'from'> {
    const { caller, by } = this.#identity;
    const certificate = by === 'certificate' && caller.name === ANYONE ? namesOf(this.origin) : undefined;
    return { caller: caller.name, by, certificate, from: this.origin.address };
  }
}

/** The names that a policy could list, or the common name if the certificate has none. */
function namesOf({ certificate }: Origin): string | undefined {
  return certificate && (certificate.names.join(', ') || `CN=${certificate.commonName ?? ''}`);
}

function methodOf({ kind }: CommandReader): string {
  return (KIND_NEEDS.get(kind) ?? UNKNOWN).method;
}
