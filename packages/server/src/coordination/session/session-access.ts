import { createHash, timingSafeEqual } from 'node:crypto';
import { maxZxid, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Permit } from '../../security/auth/permit.ts';
import type { RollbackDetector, SeenZxid } from '../rollback/rollback-detector.ts';
import type { GiveUp } from '../request/deadline.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';

/** A session id, and the secret that proves the client's right to use the session. */
export interface SessionCredentials extends SeenZxid {
  readonly session: Zxid;
  readonly secret: Uint8Array;
  /** True on a ZooKeeper connection, which passes a read barrier first if the id is unknown. */
  readonly isZooKeeper?: boolean;
}

/**
 * The hash that a session stores of its secret. That of a ZooKeeper session is inverted, so that no
 * other protocol can use the session: the password of an imported one follows from its public id.
 */
export function secretHashOf(secret: Uint8Array, isZooKeeper = false): Uint8Array {
  const hash = createHash('sha256').update(secret).digest();
  return isZooKeeper ? hash.map((byte) => ~byte) : hash;
}

/** Compares in constant time, so that the response time reveals nothing about the secret. */
export function isSecretOf(
  session: { readonly secretHash: Uint8Array },
  secret: Uint8Array,
  isZooKeeper = false,
): boolean {
  return timingSafeEqual(secretHashOf(secret, isZooKeeper), session.secretHash);
}

/** The zxid that a server must have applied before it can verify these credentials. */
export function awaitedBy({ session, lastSeen, isZooKeeper }: SessionCredentials): Zxid {
  // The id of an imported ZooKeeper session is not a zxid.
  return isZooKeeper === true ? lastSeen : maxZxid(session, lastSeen);
}

/** The call that presents a session's secret, for the audit log. */
export interface SessionCall {
  readonly method: string;
  readonly permit: Permit | undefined;
}

/** The server components needed to verify a session's secret. */
export interface SessionAccessDependencies {
  readonly table: Pick<ZnodeStateMachine, 'session'>;
  readonly rollbacks: Pick<RollbackDetector, 'whenChecked' | 'sessionFailure'>;
}

/**
 * The result of verifying a session's secret. `gone` means that the session has expired or was
 * closed, in which case the secret is not checked.
 */
export type AccessVerdict =
  | { readonly kind: 'granted'; readonly timeoutMs: number }
  | { readonly kind: 'gone' }
  | { readonly kind: 'refused'; readonly failure: Failure };

/**
 * Verifies session credentials against this server's session table. It first waits until this
 * server has applied the write that opened the session, because a client may open a session on one
 * server and then use it on another that lags behind. If the cluster has lost that write, or a
 * later one that the client has seen in the session, the session counts as expired.
 */
export class SessionAccess {
  readonly #dependencies: SessionAccessDependencies;

  constructor(dependencies: SessionAccessDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Calls `done` once, possibly synchronously, and at the latest at `deadlineMs` on the
   * `performance.now()` clock. The returned function stops the wait.
   */
  check(
    credentials: SessionCredentials,
    deadlineMs: number,
    done: (verdict: AccessVerdict) => void,
    call: SessionCall,
  ): GiveUp {
    let settled = false;
    const settle = (verdict: AccessVerdict): void => {
      if (settled) return;
      settled = true;
      clearTimeout(timer);
      done(verdict);
    };
    const late = (): void => settle({ kind: 'refused', failure: rejected('NOT_SYNCED') });
    let timer: NodeJS.Timeout | undefined;
    const { rollbacks } = this.#dependencies;
    const seen = { lastSeen: awaitedBy(credentials), history: credentials.history };
    const stop = rollbacks.whenChecked(seen, (isLost) =>
      settle(isLost ? { kind: 'refused', failure: rollbacks.sessionFailure(seen) } : this.#verdict(credentials, call)),
    );
    if (!settled) timer = setTimeout(late, Math.max(0, deadlineMs - performance.now()));
    return (why) => {
      stop();
      if (why === 'deadline') return late();
      settled = true;
      return clearTimeout(timer);
    };
  }

  #verdict({ session, secret, isZooKeeper }: SessionCredentials, { method, permit }: SessionCall): AccessVerdict {
    const entry = this.#dependencies.table.session(session);
    if (entry === undefined) return { kind: 'gone' };
    if (isSecretOf(entry, secret, isZooKeeper)) return { kind: 'granted', timeoutMs: entry.timeoutMs };
    permit?.auditWrongSecret(method, session);
    return {
      kind: 'refused',
      failure: rejected('AUTH_FAILED', {
        message: 'The session secret is wrong. Use the secret with which the session was opened.',
      }),
    };
  }
}
