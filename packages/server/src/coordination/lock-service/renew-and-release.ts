import { compareZxid, formatZxid, type Zxid } from '@zkl/consensus';
import { rejected } from '../../base/errors/request-failure.ts';
import { isQueued } from '../lock-queue/lock-queues.ts';
import { isSecretOf, secretHashOf } from '../session/session-access.ts';
import { parentOf } from '../watch/watch-spec.ts';
import { validMs, type Lease } from './lease.ts';
import { LockError, type LockCall } from './lock-call.ts';

const NOT_HELD =
  'The lease does not hold the lock: it has expired, was released or removed, or is still waiting. Stop the protected work, and acquire the lock again.';
const FORGED = 'The lease was not issued by this cluster. Pass it exactly as Acquire returned it.';

/**
 * Keeps waiters, whose calls can fill the limits on requests, from starving the holder. A valid
 * lease has priority for one call at a time, so the limit on sessions bounds these calls.
 */
export class LeasePriority {
  readonly #busy = new Set<string>();

  async run<T>(call: LockCall, lease: Lease, use: (call: LockCall, lease: Lease) => Promise<T>): Promise<T> {
    const key = formatZxid(lease.session);
    const session = call.state.session(lease.session);
    if (session === undefined || this.#busy.has(key) || !isSecretOf(session, lease.secret)) return use(call, lease);
    call.hasPriority = true;
    this.#busy.add(key);
    return use(call, lease).finally(() => this.#busy.delete(key));
  }
}

/** Restarts the TTL of a lease that holds its lock. */
export async function renew(call: LockCall, lease: Lease): Promise<{ token: Zxid; validMs: number }> {
  const { state } = call;
  call.limitStepsFor(lease.session);
  // A heartbeat alone would not notice that another client has deleted the entry.
  const [path] = await call.read(true, () => state.someEphemerals(lease.session, 1));
  if (isOpen(call, lease) && path !== undefined) {
    const lock = parentOf(path)!;
    call.authorize(lock);
    const { own, holder } = await call.read(false, () =>
      call.queues.read(lock, secretHashOf(lease.secret), ({ session }) => compareZxid(session, lease.session) === 0),
    );
    if (own !== undefined && holder === undefined) {
      const ttlMs = await call.heartbeat(lease.session);
      if (ttlMs !== undefined && isQueued(state, own)) return { token: own.czxid, validMs: validMs(ttlMs, 0) };
    }
  }
  throw new LockError(rejected('SESSION_EXPIRED', { message: NOT_HELD, hint: NOT_HELD }));
}

/** Closes the session of a lease, which deletes its entry and no other. */
export async function release(call: LockCall, lease: Lease): Promise<void> {
  // An unknown session may be one that this server has not applied yet.
  if (call.state.session(lease.session) === undefined) await call.read(true, () => undefined);
  if (isOpen(call, lease)) await call.write({ kind: 'sessionClose' }, lease.session);
}

/** Whether the lease's session exists. Throws if it has another secret. */
function isOpen({ state, client, method }: LockCall, { session, secret }: Lease): boolean {
  const found = state.session(session);
  if (found === undefined) return false;
  if (isSecretOf(found, secret)) return true;
  client.permit?.auditWrongSecret(method, session);
  throw new LockError(rejected('AUTH_FAILED', { message: FORGED, hint: FORGED }));
}
