import { create } from '@bufbuild/protobuf';
import { ErrorDetailSchema, Outcome, type ErrorDetail } from '@zkl/protocol/lean';
import { ERROR_CODES, type ClientCommand, type ErrorOutcome, type ErrorResult, type RefusedReply } from '@zkl/wire';
import {
  deadlineError,
  interruptedError,
  overloadedError,
  ownRefusal,
  type CallAttempts,
  type Problem,
} from '../../transport/errors/call-failure.ts';
import { toBigint } from '../../base/zxid.ts';
import { isZklError, makeError, type ZklError } from '../../base/api/zkl-error.ts';
import type { Operation } from '../shared/pipeline-operation.ts';
import type { Refusal } from '../../transport/channel/channel.ts';

/** The hint for a call that times out although its server is sending or receiving. */
export const BEHIND_TRANSFER =
  'The connection is busy with a transfer. Raise timeoutMs, or use another client for large values and mirrors';

/** The error codes that end a session. */
const SESSION_CODES: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'SESSION_MOVED']);

/** Whether an error code ends the session. */
export function endsSession(code: string): boolean {
  return SESSION_CODES.has(code);
}

/** The state of an operation, in the form that the error builders take. */
export function attemptsOf(operation: Operation): CallAttempts {
  const { path, attempts, mayBeApplied, isWrite, body } = operation;
  const command = body.kind === 'write' ? nameOf(body.command) : undefined;
  return { kind: isWrite ? 'write' : 'read', path, command, attempts, mayBeApplied };
}

function nameOf(command: ClientCommand): string {
  if (command.kind === 'createWithParents' && command.containers) return 'create';
  return command.kind === 'put' && command.ttlMs !== undefined ? 'putWithTtl' : command.kind;
}

/** The error for an operation whose pipeline was closed. */
export function closedError(operation: Operation): ZklError {
  return interruptedError(attemptsOf(operation), { abortReason: undefined }, 'closed');
}

/**
 * Adapts the error that ended a pipeline to one operation. The outcome becomes `unknown` for a
 * write that was sent and not answered.
 */
export function endedError(operation: Operation, error: ZklError): ZklError {
  const { path, attempts, mayBeApplied } = operation;
  if (!mayBeApplied) return error;
  return makeError({ code: error.code, message: error.message, outcome: 'unknown', path, attempts, cause: error });
}

export function overloaded(operation: Operation): ZklError {
  return overloadedError(attemptsOf(operation));
}

export function abortedError(operation: Operation, signal: AbortSignal): ZklError {
  return interruptedError(attemptsOf(operation), { abortReason: signal.reason as unknown }, 'aborted');
}

/**
 * The error for a write whose outcome is unknowable, because the cluster has forgotten the client.
 */
export function forgottenError(operation: Operation): ZklError {
  return makeError({
    code: 'CLIENT_FORGOTTEN',
    message:
      'The cluster no longer knows whether the write took effect, because this client was disconnected for too long',
    outcome: 'unknown',
    path: operation.path,
    hint: 'Read the affected znodes, and repeat the write only if it did not take effect',
    attempts: operation.attempts,
  });
}

/** The error for an operation whose deadline has passed. */
export function deadlineOf(
  operation: Operation,
  problem: Problem | undefined,
  server: number | undefined,
  delayedBy?: string,
): ZklError {
  return deadlineError({ ...attemptsOf(operation), server }, operation, problem, delayedBy);
}

/** Converts an error reply on the stream into the refusal that a unary call would get. */
export function toRefusal(
  reply: ErrorResult | RefusedReply,
  message = '',
): {
  readonly failure: Refusal;
  readonly outcome: ErrorOutcome;
  readonly retryable: boolean;
} {
  const entry = ERROR_CODES[reply.code];
  const { outcome, retryable } = reply.kind === 'refused' ? reply : entry;
  const detail = create(ErrorDetailSchema, {
    code: reply.code,
    number: entry.number,
    outcome: outcome === 'rejected' ? Outcome.REJECTED : Outcome.UNKNOWN,
    retryable,
    path: reply.path ?? '',
    leaderId: reply.kind === 'refused' ? reply.leaderId : 0,
    // Only an `error` reply was ordered in the log. The zxid of a `refused` reply is merely the
    // server's position.
    zxid: reply.kind === 'error' ? toBigint(reply.zxid) : 0n,
    hint: entry.hint,
  });
  return { failure: { kind: 'refused', code: '', message, detail }, outcome, retryable };
}

/** If a unary call failed because of auth or TLS, returns that as a refusal of all calls. */
export function authRefusalOf(error: unknown): ErrorDetail | undefined {
  if (!isZklError(error) || !['NO_AUTH', 'CREDENTIALS_REFUSED', 'TLS_FAILED'].includes(error.code)) return undefined;
  return ownRefusal(error.code, error.message.replace(`${error.code}: `, ''), error.retryable).detail;
}
