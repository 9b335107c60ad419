/**
 * Turns failed attempts into the errors that applications see. The hard part is the outcome: a
 * write is `rejected` only if none of its attempts can have been applied, and `unknown` otherwise.
 * The message names the last failure and what to do about it.
 */

import { isError } from '@zkl/wire/internal';
import type { Failed, Garbled, Refusal } from '../channel/channel.ts';
import { refusalText } from './refusal-text.ts';
import { makeError, type ErrorParts, type ZklError } from '../../base/api/zkl-error.ts';
import { create } from '@bufbuild/protobuf';
import { ErrorDetailSchema, Outcome } from '@zkl/protocol/lean';
import { ERROR_CODES } from '@zkl/wire';
import type { CallContext } from './call-context.ts';

/** A failed attempt: the failure that the channel reported, or a timeout. */
export type Failure = Failed | { readonly kind: 'slow' };

/** A failure, and the address of the server on which it occurred. */
export interface Problem {
  readonly failure: Failure;
  readonly address: string;
}

/** A call and its attempts so far. */
export interface CallAttempts {
  readonly kind: 'read' | 'write';
  readonly path: string | undefined;
  /** The kind of the command, if the call is a write on a stream. */
  readonly command?: string | undefined;
  /** The server that the call is pinned to. */
  readonly server?: number | undefined;
  /** The chroot, which is removed from paths that the server reports. Default: none. */
  readonly root?: string;
  attempts: number;
  /** Some attempt may have been applied, or may still be. */
  mayBeApplied: boolean;
}

/** The initial state of a read that has not been sent yet. */
export function attemptsOfRead(path: string | undefined): CallAttempts {
  return { kind: 'read', path, attempts: 0, mayBeApplied: false };
}

/**
 * Errors that are reported immediately although a later call may succeed. The application first has
 * to close something, upgrade or restart, which it cannot do while the client retries silently.
 * TOO_MANY_SESSIONS is also decided in the log, so a retry of the same write gets the same result.
 */
const TOLD_AT_ONCE: ReadonlySet<string> = new Set([
  'TOO_MANY_CONNECTIONS',
  'TOO_MANY_SESSIONS',
  'UNIMPLEMENTED',
  'CLUSTER_REPLACED',
]);

/**
 * Whether to report a failure as soon as all servers were tried, without waiting for the deadline.
 *
 * @param credentialsToo - Include refused credentials, because a new token has been tried too.
 */
export function failsFast(failure: Failure | undefined, credentialsToo = false): failure is Refusal {
  const code = failure?.kind === 'refused' ? failure.detail?.code : undefined;
  return TOLD_AT_ONCE.has(code ?? '') || (credentialsToo && code === 'CREDENTIALS_REFUSED');
}

/** A TLS failure has the form of a refusal, but is retried like an unreachable server. */
export function isTlsFailure(failure: Failure | undefined): boolean {
  return failure?.kind === 'refused' && failure.detail?.code === 'TLS_FAILED';
}

/** Temporary refusals by a working server, which any other server would give too. */
const WAIT_CODES: ReadonlySet<string> = new Set(['THROTTLED', 'DISK_FULL', 'TOO_MANY_CLIENTS', 'TOO_MANY_REQUESTS']);

/** Whether failing over would not help, so that the request should be retried after a backoff. */
export function isClusterWide(code: string): boolean {
  return WAIT_CODES.has(code) || code === 'OUT_OF_ORDER';
}

/** Creates an error with the outcome, the path and the attempts of a call. */
function callError(call: CallAttempts, parts: Omit<ErrorParts, 'outcome' | 'path' | 'attempts'>): ZklError {
  const outcome = call.kind === 'write' && call.mayBeApplied ? 'unknown' : 'rejected';
  return makeError({ ...parts, outcome, path: call.path, attempts: call.attempts });
}

/** The error for a server's refusal that is not retried. */
export function refusalError(call: CallAttempts, refusal: Refusal, address: string): ZklError {
  const { detail } = refusal;
  const code = detail === undefined || detail.code === '' ? 'PROTOCOL' : detail.code;
  // A rejection that was ordered in the log under the write's number is the write's final result.
  // Any other refusal says nothing about an earlier attempt whose response was lost.
  const ordered = detail !== undefined && detail.zxid !== 0n && detail.outcome === Outcome.REJECTED;
  const unknown = !ordered && (call.mayBeApplied || detail?.outcome !== Outcome.REJECTED);
  const path = detail !== undefined && detail.path !== '' ? withoutRoot(detail.path, call.root) : call.path;
  const text = refusalText(code, path, {
    told: refusal.message,
    hint: detail?.hint,
    command: path === call.path ? call.command : undefined,
    address,
    root: call.root,
  });
  return makeError({
    ...text,
    code,
    outcome: call.kind === 'write' && unknown ? 'unknown' : 'rejected',
    retryable: detail?.retryable,
    path,
    zxid: detail !== undefined && detail.zxid !== 0n ? detail.zxid : undefined,
    attempts: call.attempts,
  });
}

function withoutRoot(path: string, root = ''): string {
  return path.startsWith(root) ? path.slice(root.length) || '/' : path;
}

/** The error for a call that was meant for a cluster UUID which has been replaced. */
export function replacedError(call: CallAttempts): ZklError {
  return callError(call, {
    code: 'OTHER_HISTORY',
    message: "The cluster's data were restored or replaced before a response arrived",
    retryable: true,
    hint: 'Re-read the data that the call depends on before you retry',
  });
}

/** The refusal for a server that has a different cluster UUID than the client. */
export function otherHistoryRefusal(): Refusal {
  return ownRefusal('OTHER_HISTORY', ERROR_CODES.OTHER_HISTORY.hint);
}

/** The refusal for a server that does not support this client's requests. */
export function tooOldRefusal(): Refusal {
  return ownRefusal(
    'UNIMPLEMENTED',
    'The servers are too old for this client: upgrade servers before clients and web pages',
    false,
  );
}

/** Builds a refusal that the client detected itself, in the format of a server's refusal. */
export function ownRefusal(code: string, hint: string, retryable = true): Refusal {
  const detail = create(ErrorDetailSchema, { code, outcome: Outcome.REJECTED, retryable, hint });
  return { kind: 'refused', code: '', message: '', detail };
}

/** The error after too many invalid responses. */
export function malformedReplyError(call: CallAttempts, failure: Garbled, address: string): ZklError {
  return callError(call, {
    code: 'PROTOCOL',
    message: `${address} does not respond like a zkl server: ${lowerFirst(failure.reason)}`,
    hint: 'Check that the endpoint is the client port of a zkl server, and check any proxy in between',
    cause: failure.cause,
  });
}

/** The error for a call whose last attempt has failed. */
export function failureError(call: CallAttempts, failure: Failure, address: string): ZklError {
  switch (failure.kind) {
    case 'refused':
      return refusalError(call, failure, address);
    case 'garbled':
      return malformedReplyError(call, failure, address);
    case 'lost':
      return connectionLossError(call, failure, `${address} could not be reached`);
    case 'slow':
      return callError(call, { code: 'TIMEOUT', message: `${address} did not respond`, retryable: true });
  }
}

function connectionLossError(call: CallAttempts, failure: Failure & { kind: 'lost' }, what: string): ZklError {
  const { cause } = failure;
  const why = isError(cause) && cause.message !== '' ? ` (${cause.message})` : '';
  return callError(call, {
    code: 'CONNECTION_LOSS',
    message: `${what}: ${lowerFirst(failure.reason)}${why}`,
    retryable: true,
    hint: 'Check that the servers are running and that the endpoints are correct',
    variant: failure.variant,
    cause,
  });
}

/** The error for a call that was aborted, or whose client was closed. */
export function interruptedError(
  call: CallAttempts,
  context: Pick<CallContext, 'abortReason'>,
  by: 'aborted' | 'closed',
): ZklError {
  return callError(call, {
    code: by === 'aborted' ? 'ABORTED' : 'CLIENT_CLOSED',
    message: by === 'aborted' ? 'The call was aborted' : 'The client was closed',
    cause: by === 'aborted' ? context.abortReason : undefined,
  });
}

/** The error for a call that does not fit into the client's queue. */
export function overloadedError(call: CallAttempts): ZklError {
  return makeError({
    code: 'CLIENT_OVERLOADED',
    message: `Too many ${call.kind}s are queued in this client`,
    outcome: 'rejected',
    retryable: true,
    path: call.path,
    hint: 'Await earlier calls before making more',
  });
}

/**
 * The error for a call whose deadline has passed. It reports the last failure.
 *
 * @param last - The last failure of this call, or of the client's other calls if this one was never
 *   sent.
 * @param delayedBy - The explanation, if a server's limit or a transfer delays the response.
 */
export function deadlineError(
  call: CallAttempts,
  context: Pick<CallContext, 'timeoutMs'>,
  last: Problem | undefined,
  delayedBy?: string,
): ZklError {
  const within = `within ${context.timeoutMs} ms`;
  if (last === undefined) {
    const message =
      call.server === undefined
        ? `The call waited in the client's queue and was not sent ${within}`
        : `Server ${call.server}, which the call is pinned to, was not found ${within}`;
    return callError(call, { code: 'TIMEOUT', message, retryable: true });
  }
  const { failure, address } = last;
  if (failure.kind === 'refused' && failure.detail !== undefined && failure.detail.code !== '') {
    const { code, hint } = failure.detail;
    const said = failure.message === '' ? code : failure.message;
    // A server's own message includes advice, which the code's generic hint could contradict.
    const advice = failure.message === '' ? hint : undefined;
    const message = `Not served ${within}; last error from ${address}: ${said}`;
    return callError(call, { code, message, retryable: true, hint: advice });
  }
  if (failure.kind === 'lost') {
    return connectionLossError(call, failure, `No server responded ${within}; last tried ${address}`);
  }
  const cause = failure.kind === 'garbled' ? failure.cause : undefined;
  const message = `No response ${within}; last tried ${address}`;
  return callError(call, { code: 'TIMEOUT', message, retryable: true, hint: delayedBy, cause });
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
