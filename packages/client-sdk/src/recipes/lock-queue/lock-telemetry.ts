import type { Session } from '../../client/api/session.ts';
import { RELEASED_REASON, type SessionHolding } from '../internal/ownership/holding.ts';
import { internalsOf } from '../internal/internals-of.ts';

/** Reports the wait for a lock to the client's telemetry, if it has any. */
export function observedWait<T>(session: Session, path: string, acquired: Promise<T>): Promise<T> {
  return internalsOf(session).observer?.onLockWait(path, acquired) ?? acquired;
}

/**
 * Reports how long a lock is held, and whether it was lost. Closing the session counts as a
 * release.
 */
export function observedHolding(session: Session, path: string, holding: SessionHolding): SessionHolding {
  const { observer, diagnostics } = internalsOf(session);
  const onEnd = observer?.onLockHeld(path, holding.token);
  if (onEnd === undefined && !diagnostics.hasLogger) return holding;
  holding.onEnd((err) => {
    const isLost = err !== RELEASED_REASON && session.state !== 'closed';
    onEnd?.(isLost);
    if (isLost) diagnostics.log({ event: 'lock_lost', path, err }, `The lock ${path} was lost`);
  });
  return holding;
}
