import { makeError, type ZklError } from '../../base/api/zkl-error.ts';
import { JoinedSignal } from '../../base/signals/join-signals.ts';
import type { Caller } from '../../engine/caller.ts';
import { deadlineError } from '../../transport/errors/call-failure.ts';
import { untilAborted } from '../internal/until-aborted.ts';

/**
 * Applies the timeout of `releaseLease` to a release that waits for earlier writes. It ends only
 * the caller's wait. The release continues, because an exclusion takes several round trips: on a
 * slow link it can use up a short timeout, and the lease would stay held for its TTL.
 */
export async function limitRelease(caller: Caller, releasing: Promise<void>, timeoutMs: number): Promise<void> {
  using limit = new JoinedSignal([], timeoutMs, () => timeoutError(caller, timeoutMs));
  await untilAborted(releasing, limit.signal);
}

function timeoutError(caller: Caller, timeoutMs: number): ZklError {
  const problem = caller.exclusionProblem ?? caller.pipeline.stalledBy(0);
  if (problem !== undefined && problem.failure.kind !== 'slow')
    return deadlineError({ kind: 'write', path: undefined, attempts: 0, mayBeApplied: true }, { timeoutMs }, problem);
  return makeError({
    code: 'TIMEOUT',
    message: `The release was not confirmed within ${timeoutMs} ms, including its wait for earlier writes`,
    outcome: 'unknown',
    retryable: true,
    hint: 'The client is still trying to release the lease. Repeat the call to be sure',
  });
}
