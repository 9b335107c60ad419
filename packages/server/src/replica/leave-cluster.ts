import { ERROR_CODES, type ErrorCode } from '@zkl/wire';
import type { Failure } from '../base/errors/request-failure.ts';
import type { Replica } from './replica.ts';

/** The error with which `ZklServer.leave` rejects. The call can always be repeated. */
export class LeaveError extends Error {
  override readonly name = 'LeaveError';
  readonly code: ErrorCode;
  /** `rejected`: the server is still a member. `unknown`: it may have been removed. */
  readonly outcome: Failure['outcome'];

  /** @internal */
  constructor({ code, outcome, message = ERROR_CODES[code].hint }: Pick<Failure, 'code' | 'outcome' | 'message'>) {
    super(
      `This server ${outcome === 'rejected' ? 'has not left' : 'may or may not have left'} the cluster. ${message}`,
    );
    this.code = code;
    this.outcome = outcome;
  }
}

/** Asks the leader to remove this server. @throws {@link LeaveError} */
export async function leaveCluster({ members, membership }: Replica, timeoutMs: number): Promise<void> {
  // An announcement that arrived after the removal would undo it.
  await members.own.withdraw();
  const request = { kind: 'remove', ids: [membership.selfId] } as const;
  const result = await members.requests.send(request, performance.now() + timeoutMs);
  if (typeof result !== 'number') throw new LeaveError(result);
}
