import { create } from '@bufbuild/protobuf';
import { ErrorDetailSchema, Outcome, type ErrorDetail } from '@zkl/protocol/lean';
import { ERROR_CODES, type ErrorOutcome, type ErrorResult, type RefusedReply } from '@zkl/wire';
import {
  deadlineError,
  interruptedError,
  overloadedError,
  ownRefusal,
  type CallHistory,
  type Problem,
} from '../errors/call-failure.js';
import { toBigint } from '../codec/zxid.js';
import { isZklError, makeError, type ZklError } from '../api/zkl-error.js';
import type { Operation } from './operation.js';
import type { Refusal } from '../channel/channel.js';

/**
 * What the operations of a pipeline reject with when no server knows session streams; never shown
 * to callers.
 */
export const UNSUPPORTED = Symbol('session streams are not supported');

/** Refusals that end a session. */
const SESSION_CODES: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'SESSION_MOVED']);

/** Whether it is the end of the session. */
export function isOfSession(code: string): boolean {
  return SESSION_CODES.has(code);
}

/** What has happened to an operation, as errors are made of. */
export function historyOf(operation: Operation): CallHistory {
  const { path, attempts, unsettled, isWrite, body } = operation;
  const isCreate = body.kind === 'write' && body.command.kind === 'create';
  return { kind: isWrite ? 'write' : 'read', path, isCreate, attempts, unsettled };
}

/** The pipeline has ended. */
export function closedError(operation: Operation): ZklError {
  return interruptedError(historyOf(operation), { abortReason: undefined }, 'closed');
}

/**
 * What a pipeline ended with, for one operation: a write that was sent and not answered may have
 * been applied all the same.
 */
export function endedError(operation: Operation, error: ZklError): ZklError {
  const { path, attempts, unsettled } = operation;
  if (!unsettled) return error;
  return makeError({ code: error.code, message: error.message, outcome: 'unknown', path, attempts, cause: error });
}

export function overloaded(operation: Operation): ZklError {
  return overloadedError(historyOf(operation));
}

export function abortedError(operation: Operation, signal: AbortSignal): ZklError {
  return interruptedError(historyOf(operation), { abortReason: signal.reason as unknown }, 'aborted');
}

/**
 * The cluster has dropped what it knew of the client: nobody can find out whether the write was
 * applied.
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

/** The deadline has passed. One that was never sent was not asked of anybody: what stood in its way is the stream's. */
export function deadlineOf(operation: Operation, problem: Problem | undefined, server: number | undefined): ZklError {
  const last = problem?.failure.kind === 'slow' && operation.attempts === 0 ? undefined : problem;
  return deadlineError({ ...historyOf(operation), server }, operation, last);
}

/** A reply that is a failure, as a refusal of an ordinary call would tell it. */
export function toRefusal(reply: ErrorResult | RefusedReply): {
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
    // What is answered from the log was ordered there; a refusal was not, and its zxid says how far the server had come.
    zxid: reply.kind === 'error' ? toBigint(reply.zxid) : 0n,
    hint: entry.hint,
  });
  return { failure: { kind: 'refused', code: '', message: '', detail }, outcome, retryable };
}

/** The error of a question as a refusal of all calls, if it says that the client is not let in. */
export function whyNotLetIn(error: unknown): ErrorDetail | undefined {
  if (!isZklError(error) || !['NO_AUTH', 'CREDENTIALS_REFUSED', 'TLS_FAILED'].includes(error.code)) return undefined;
  return ownRefusal(error.code, error.message.replace(`${error.code}: `, ''), error.retryable).detail;
}
