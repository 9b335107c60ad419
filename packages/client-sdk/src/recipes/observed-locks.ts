import type { Session } from '../api/session.js';
import { onAbort } from '../signals/on-abort.js';
import type { ClientObserver } from '../telemetry/client-observer.js';
import { RELEASED, type Holding } from './holding.js';

function observerOf(session: Session): ClientObserver | undefined {
  return (session as { readonly observer?: ClientObserver }).observer;
}

/** Tells the client's telemetry, if it has any, of the wait for a lock. */
export function observedWait<T>(session: Session, path: string, acquired: Promise<T>): Promise<T> {
  return observerOf(session)?.onLockWait(path, acquired) ?? acquired;
}

/** The same of the time in which it is held. Who closes the session gives the lock back. */
export function observedHolding(session: Session, path: string, holding: Holding): Holding {
  const onEnd = observerOf(session)?.onLockHeld(path);
  if (onEnd === undefined) return holding;
  const { signal } = holding;
  onAbort(signal, () => onEnd(signal.reason !== RELEASED && session.state !== 'closed'));
  return holding;
}
