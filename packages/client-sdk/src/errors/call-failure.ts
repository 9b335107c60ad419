import type { Failed, Garbled, Refusal } from '../channel/channel.js';
import { refusalText } from './refusal-text.js';
import { makeError, type ZklError } from '../api/zkl-error.js';
import type { ErrorOutcome } from '../api/error-code.js';
import { create } from '@bufbuild/protobuf';
import { ErrorDetailSchema, Outcome } from '@zkl/protocol/lean';
import { ERROR_CODES } from '@zkl/wire';
import type { CallContext } from '../cluster/call-context.js';

/** An attempt that did not bring an answer: what the channel told, or that it took too long. */
export type Failure = Failed | { readonly kind: 'slow' };

/** What stood in the way of a call, and where. */
export interface Problem {
  readonly failure: Failure;
  readonly address: string;
}

/** What has happened to a call so far. */
export interface CallHistory {
  readonly kind: 'read' | 'write';
  readonly path: string | undefined;
  /** It is to make the znode. */
  readonly isCreate?: boolean;
  /** The only server that it may go to. */
  readonly server?: number | undefined;
  /** What stands before every path on the server, and is taken off those that it tells. Default: nothing. */
  readonly root?: string;
  attempts: number;
  /** Some attempt may have been applied, or may yet be. */
  unsettled: boolean;
}

/** The history of a read that was not sent yet. */
export function historyOfRead(path: string | undefined): CallHistory {
  return { kind: 'read', path, attempts: 0, unsettled: false };
}

/**
 * Refusals that are told at once, though a later call may succeed: something has to be closed first, and nobody does that while they wait to hear of it. The second one is also the
 * answer of the log, which stays the same however often the write is sent.
 */
const TOLD_AT_ONCE: ReadonlySet<string> = new Set(['TOO_MANY_CONNECTIONS', 'TOO_MANY_SESSIONS', 'UNIMPLEMENTED']);

/**
 * Whether a caller is to hear of it as soon as no other server says something else.
 *
 * @param credentialsToo - Also of refused credentials: a fresh token has had its try.
 */
export function isToldAtOnce(failure: Failure | undefined, credentialsToo = false): failure is Refusal {
  const code = failure?.kind === 'refused' ? failure.detail?.code : undefined;
  return TOLD_AT_ONCE.has(code ?? '') || (credentialsToo && code === 'CREDENTIALS_REFUSED');
}

/** It is told as a refusal, but the server was not reached, and is left alone for a while. */
export function isTlsFailure(failure: Failure | undefined): boolean {
  return failure?.kind === 'refused' && failure.detail?.code === 'TLS_FAILED';
}

/** Refusals of a server that serves, but not this now: another server would say the same. */
const WAIT_CODES: ReadonlySet<string> = new Set(['THROTTLED', 'DISK_FULL', 'TOO_MANY_CLIENTS', 'TOO_MANY_REQUESTS']);

/** Whether another server would refuse it as well: then it is for the same one, later. */
export function isOfAnyServer(code: string): boolean {
  return WAIT_CODES.has(code) || code === 'OUT_OF_ORDER';
}

function outcomeOf(history: CallHistory): ErrorOutcome {
  return history.kind === 'write' && history.unsettled ? 'unknown' : 'rejected';
}

/** A refusal that no retry mends, told by the server. */
export function refusalError(history: CallHistory, refusal: Refusal, address: string): ZklError {
  const { detail } = refusal;
  const code = detail === undefined || detail.code === '' ? 'PROTOCOL' : detail.code;
  // What was ordered in the log under the write's own number is its first and only answer. Anything else says nothing about an
  // earlier attempt whose answer was lost.
  const ordered = detail !== undefined && detail.zxid !== 0n && detail.outcome === Outcome.REJECTED;
  const unknown = !ordered && (history.unsettled || detail?.outcome !== Outcome.REJECTED);
  const path = detail !== undefined && detail.path !== '' ? withoutRoot(detail.path, history.root) : history.path;
  const isCreate = history.isCreate === true && path === history.path;
  const { message, hint } = refusalText(code, path, {
    told: refusal.message,
    hint: detail?.hint,
    isCreate,
    address,
    root: history.root,
  });
  return makeError({
    code,
    message,
    outcome: history.kind === 'write' && unknown ? 'unknown' : 'rejected',
    retryable: detail?.retryable,
    path,
    zxid: detail !== undefined && detail.zxid !== 0n ? detail.zxid : undefined,
    hint,
    attempts: history.attempts,
  });
}

function withoutRoot(path: string, root = ''): string {
  return path.startsWith(root) ? path.slice(root.length) || '/' : path;
}

/** Other data have taken the place of those that the call was meant for. */
export function replacedError(history: CallHistory): ZklError {
  return makeError({
    code: 'OTHER_HISTORY',
    message: "The cluster's data were restored or replaced before a response arrived",
    outcome: outcomeOf(history),
    retryable: true,
    path: history.path,
    hint: 'Re-read the data that the call depends on before you retry',
    attempts: history.attempts,
  });
}

/** A server was found to have other data than the client works with. */
export function otherHistoryRefusal(): Refusal {
  return ownRefusal('OTHER_HISTORY', ERROR_CODES.OTHER_HISTORY.hint);
}

/** A server does not know the requests of this client. */
export function tooOldRefusal(): Refusal {
  return ownRefusal(
    'UNIMPLEMENTED',
    'The servers are too old for this client: upgrade servers before clients and web pages',
    false,
  );
}

/** A refusal that the client finds by itself, in the form of a server's. */
export function ownRefusal(code: string, hint: string, retryable = true): Refusal {
  const detail = create(ErrorDetailSchema, { code, outcome: Outcome.REJECTED, retryable, hint });
  return { kind: 'refused', code: '', message: '', detail };
}

/** Too many answers made no sense. */
export function garbledError(history: CallHistory, failure: Garbled, address: string): ZklError {
  return makeError({
    code: 'PROTOCOL',
    message: `${address} does not respond like a zkl server: ${lowerFirst(failure.reason)}`,
    outcome: outcomeOf(history),
    path: history.path,
    hint: 'Check that the endpoint is the client port of a zkl server, and check any proxy in between',
    attempts: history.attempts,
    cause: failure.cause,
  });
}

/** The last attempt of a call failed. */
export function failureError(history: CallHistory, failure: Failure, address: string): ZklError {
  switch (failure.kind) {
    case 'refused':
      return refusalError(history, failure, address);
    case 'garbled':
      return garbledError(history, failure, address);
    case 'lost':
      return connectionLossError(history, failure, `${address} could not be reached`);
    case 'slow':
      return makeError({
        code: 'TIMEOUT',
        message: `${address} did not respond`,
        outcome: outcomeOf(history),
        retryable: true,
        path: history.path,
        attempts: history.attempts,
      });
  }
}

function connectionLossError(history: CallHistory, failure: Failure & { kind: 'lost' }, what: string): ZklError {
  const { cause } = failure;
  const why = cause instanceof Error && cause.message !== '' ? ` (${cause.message})` : '';
  return makeError({
    code: 'CONNECTION_LOSS',
    message: `${what}: ${lowerFirst(failure.reason)}${why}`,
    outcome: outcomeOf(history),
    retryable: true,
    path: history.path,
    hint: 'Check that the servers are running and that the endpoints are correct',
    attempts: history.attempts,
    cause,
  });
}

/** The call was interrupted by its caller, or by the end of the client. */
export function interruptedError(
  history: CallHistory,
  context: Pick<CallContext, 'abortReason'>,
  by: 'aborted' | 'closed',
): ZklError {
  return makeError({
    code: by === 'aborted' ? 'ABORTED' : 'CLIENT_CLOSED',
    message: by === 'aborted' ? 'The call was aborted' : 'The client was closed',
    outcome: outcomeOf(history),
    path: history.path,
    attempts: history.attempts,
    cause: by === 'aborted' ? context.abortReason : undefined,
  });
}

/** Too many calls wait already. */
export function overloadedError(history: CallHistory): ZklError {
  return makeError({
    code: 'CLIENT_OVERLOADED',
    message: `Too many ${history.kind}s are queued in this client`,
    outcome: 'rejected',
    retryable: true,
    path: history.path,
    hint: 'Await earlier calls before making more',
  });
}

/**
 * The deadline has passed: the error tells what stood in the way last.
 *
 * @param last - Of this call, or of the client's others if this one never came to its turn.
 */
export function deadlineError(
  history: CallHistory,
  context: Pick<CallContext, 'timeoutMs'>,
  last: Problem | undefined,
): ZklError {
  const within = `within ${context.timeoutMs} ms`;
  const base = { outcome: outcomeOf(history), retryable: true, path: history.path, attempts: history.attempts };
  if (last === undefined) {
    const message =
      history.server === undefined
        ? `The call waited in the client's queue and was not sent ${within}`
        : `Server ${history.server}, which the call is pinned to, was not found ${within}`;
    return makeError({ ...base, code: 'TIMEOUT', message });
  }
  const { failure, address } = last;
  if (failure.kind === 'refused' && failure.detail !== undefined && failure.detail.code !== '') {
    const { code, hint } = failure.detail;
    const said = failure.message === '' ? code : failure.message;
    // What the server says itself has its own advice; that of the code could contradict it.
    const advice = failure.message === '' ? hint : undefined;
    return makeError({
      ...base,
      code,
      message: `Not served ${within}; last error from ${address}: ${said}`,
      hint: advice,
    });
  }
  if (failure.kind === 'lost') {
    return connectionLossError(history, failure, `No server responded ${within}; last tried ${address}`);
  }
  const cause = failure.kind === 'garbled' ? failure.cause : undefined;
  return makeError({ ...base, code: 'TIMEOUT', message: `No response ${within}; last tried ${address}`, cause });
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
