import { compareZxid, type Zxid } from '@zkl/consensus';
import type { Failure } from '../../base/errors/request-failure.ts';
import type { Client } from '../../coordination/client-limits/per-owner-accounting.ts';
import type { Admission } from '../../coordination/request/admission.ts';
import type { GiveUp } from '../../coordination/request/deadline.ts';

/** What a call takes from the limits on requests in flight. */
interface Load extends Client {
  /** The call is admitted only if this many bytes fit. */
  readonly bytes: number;
  /** Further bytes, which count even if they do not fit, so that no valid call is too large. */
  readonly heldBytes?: number;
  /** A zxid that the client chose, and that this server must apply before it serves the call. */
  readonly awaits: Zxid | undefined;
}

/** Finishes a call with a failure or with a reply, which may itself be a failure. Call it once. */
export type End<T> = (failure: Failure | undefined, reply?: T | Failure) => undefined;

/** Begins a unary call if it fits the limits on requests in flight, and counts it until it ends. */
export function admitted<T>(
  { admission, state }: { readonly admission: Admission; readonly state: { readonly appliedZxid: Zxid } },
  load: Load,
  end: End<T>,
  begin: (settle: End<T>) => GiveUp,
): GiveUp | undefined {
  const { owner, heldBytes = 0, awaits } = load;
  const exceeded = admission.enter(load.bytes, owner);
  if (exceeded !== undefined) return end(owner.refuse(exceeded, load.permit));
  owner.add('requestBytes', heldBytes);
  const bytes = load.bytes + heldBytes;
  const isStalled = awaits !== undefined && compareZxid(awaits, state.appliedZxid) > 0;
  if (isStalled) admission.setStalled(load, { owner, requests: 1, bytes, evict: () => cancel('deadline') });
  const leave = (): void => {
    if (isStalled) admission.setStalled(load, undefined);
    admission.leave(bytes, owner);
  };
  const cancel = begin((failure, reply) => {
    leave();
    return end(failure, reply);
  });
  return (why) => {
    cancel(why);
    // After a deadline, `cancel` has already settled the call, which released its bytes.
    if (why === 'cancelled') leave();
  };
}
