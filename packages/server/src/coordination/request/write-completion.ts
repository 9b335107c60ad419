import {
  createsParents,
  ERROR_CODES,
  KIND_MASK,
  KIND_PUT,
  KIND_SESSION_OPEN,
  KIND_SET_QUOTA,
  type ErrorCode,
  type Result,
} from '@zkl/wire';
import type { Failure } from '../../base/errors/request-failure.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import type { ReplicatedLimits } from '../client-limits/session-client-id-limits.ts';
import { resultOfParents } from './create-parents.ts';
import type { WriteReply } from './write-path.ts';

const QUOTA_NEEDS_ADMIN =
  'Deleting a znode that has a quota needs admin at the deleted path, so nothing was deleted. Delete the children of that znode instead.';
const QUOTA_NEEDS_PERSISTENCE =
  'An ephemeral or TTL znode cannot have a quota, which would disappear with it. Set the quota on its parent.';
const PUT_WOULD_VANISH =
  'The znode is ephemeral or has a TTL, so the value would vanish with it, and was not stored. Update it with Set, or delete it first.';

/**
 * Completes a client's write, whatever protocol it arrived by: audits it once, charges a new
 * session to its owner, and removes the effects of `admitWrite`'s rewriting from the result.
 */
export class WriteCompletion {
  /** Set by `finish` if the limit on sessions refused the write. It explains the error result. */
  limitFailure: Failure | undefined;
  readonly #limits: ReplicatedLimits;
  readonly #client: Client;
  readonly #kind: number;
  readonly #command: Uint8Array;
  #isAudited = false;

  /** @param logged - What `admitWrite` returned for the client's `command`. */
  constructor(limits: ReplicatedLimits, client: Client, command: Uint8Array, logged = command) {
    this.#limits = limits;
    this.#client = client;
    this.#kind = command[0]! & KIND_MASK;
    // Keep a second copy in memory only if the log may have a transaction in the command's place.
    this.#command = createsParents(this.#kind) ? command : logged;
  }

  /** Takes the state machine's result, and returns the one to send to the client. */
  finish(applied: Result): Result {
    const result = createsParents(this.#kind) ? resultOfParents(this.#command, applied) : applied;
    this.audit(result);
    if (this.#kind !== KIND_SESSION_OPEN) return result;
    this.limitFailure = this.#limits.onOpenResult(this.#client, result);
    const { permit } = this.#client;
    if (result.kind !== 'sessionOpened' || permit === undefined) return result;
    return { ...result, timeoutMs: permit.reportedTimeoutMs(result.timeoutMs) };
  }

  /** Like `finish`, for a reply of `submitWrite`. An error result becomes a failure. */
  finishReply(reply: WriteReply): Exclude<Result, { kind: 'error' }> | Failure {
    if (reply.kind === 'failure') {
      this.audit(reply.failure.code);
      return reply.failure;
    }
    const result = this.finish(reply.result);
    if (result.kind !== 'error') return result;
    const { outcome, retryable } = ERROR_CODES[result.code];
    const { code, path, zxid } = result;
    return this.limitFailure ?? { code, outcome, retryable, path, zxid, ...this.#explanationOf(code) };
  }

  #explanationOf(code: ErrorCode): Pick<Failure, 'message'> {
    if (code === 'NODE_EXISTS' && this.#kind === KIND_PUT) return { message: PUT_WOULD_VANISH };
    // No ACL applies to a unary call, and its path was valid, so only a quota gives these errors.
    if (code === 'NO_AUTH') return { message: QUOTA_NEEDS_ADMIN };
    return code === 'BAD_ARGUMENTS' && this.#kind === KIND_SET_QUOTA ? { message: QUOTA_NEEDS_PERSISTENCE } : {};
  }

  /** Call it for an abandoned write, or a caller could avoid the audit log by disconnecting. */
  audit(outcome: Result | ErrorCode): void {
    if (!this.#isAudited) this.#client.permit?.auditWrite(this.#command, outcome);
    this.#isAudited = true;
  }
}
