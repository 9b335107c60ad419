import type { ErrorOutcome, KnownErrorCode, ZklErrorCode } from './error-code.ts';

/**
 * Marks a ZklError. A registered symbol is shared by all copies of this package in a process (ESM
 * and CommonJS, or two versions), whereas each copy has its own classes.
 * The value is the code of the error's built-in subclass, or else `ZKL`.
 */
const brand = Symbol.for('@zkl/client-sdk/ZklError');
type Branded = { readonly [brand]?: string };
const waitBrand = Symbol.for('@zkl/client-sdk/waitTimeout');
/** The key of an error's {@link ErrorParts}. */
export const PARTS = Symbol.for('@zkl/client-sdk/parts');

/** The constructor argument of {@link ZklError}. */
export interface ZklErrorInit {
  readonly code: ZklErrorCode;
  /** What happened, in one sentence. The constructor appends the outcome. */
  readonly message: string;
  readonly outcome: ErrorOutcome;
  /** Default: false. */
  readonly retryable?: boolean | undefined;
  readonly path?: string | undefined;
  readonly zxid?: bigint | undefined;
  /** What to do, in one sentence. */
  readonly hint?: string | undefined;
  /** The number of times that the request was sent. Default: 0. */
  readonly attempts?: number | undefined;
  readonly cause?: unknown;
}

/**
 * Tells apart errors that have the same code and need different advice.
 *
 * - `default`: a server's refusal, with the usual hint for its code.
 * - `parent`: the parent is missing, and the call has an option to create it.
 * - `grant`: an ancestor is missing, and the caller has no grant to create it.
 * - `depth`: the path has too many components for its parents to be created with it.
 * - `clearText`: the server was not asked, because the bearer token would be sent in clear text.
 * - `removed`: the server is no longer a member of the cluster.
 * - `ttl`: a put has found a znode of another kind, or with another TTL.
 */
export type ErrorVariant = 'default' | 'parent' | 'grant' | 'depth' | 'clearText' | 'removed' | 'ttl';

/** What an error was made from. */
export interface ErrorParts extends ZklErrorInit {
  readonly variant?: ErrorVariant | undefined;
  /** For a step of a transaction: the message without the step's number. */
  readonly refusal?: string | undefined;
}

/**
 * The base class of the errors of all calls. Distinguish errors by {@link ZklError.code}, with
 * {@link isZklError}, or by subclass. Do not match on the message, which may change. Both
 * `isZklError` and `instanceof` also recognise errors from another copy of this package, as when a
 * bundler loads it twice, or ESM and CommonJS are mixed.
 *
 * `cause` is the underlying error, such as a socket error or a signal's reason.
 *
 * A recipe's wait that times out or is aborted rejects with a `DOMException` or the signal's reason
 * instead: see {@link TimeoutError}.
 *
 * @example
 * ```ts
 * import { createClient, isZklError } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const { stat } = await client.get('/config');
 * try {
 *   await client.set('/config', 'on', { mzxid: stat.mzxid });
 * } catch (error) {
 *   if (isZklError(error, 'BAD_VERSION')) console.log('somebody else was faster', error.path);
 *   else throw error;
 * }
 * ```
 */
export class ZklError extends Error {
  /** The stable error code. */
  readonly code: ZklErrorCode;
  /** Whether the request took effect. */
  readonly outcome: ErrorOutcome;
  /**
   * True if the same call may succeed later. The client has already retried it until its deadline.
   */
  readonly retryable: boolean;
  /** The path that the error is about, if any. */
  readonly path: string | undefined;
  /** The zxid of a write that was ordered in the log and then rejected; otherwise undefined. */
  readonly zxid: bigint | undefined;
  /** The number of times that the request was sent to a server. */
  readonly attempts: number;

  constructor(init: ZklErrorInit) {
    super(composeMessage(init), init.cause === undefined ? undefined : { cause: init.cause });
    this.code = init.code;
    this.outcome = init.outcome;
    this.retryable = init.retryable ?? false;
    this.path = init.path;
    this.zxid = init.zxid;
    this.attempts = init.attempts ?? 0;
    // Not enumerable, so that loggers do not print everything twice.
    Object.defineProperty(this, PARTS, { value: init });
  }

  /** Also recognises the errors of another copy of this package, as a bundler may load two. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // An application's own subclass has no counterpart in the other copy.
    return (isZklError(value) && (this === ZklError || classOf(value) === this)) || super[Symbol.hasInstance](value);
  }

  override get name(): string {
    // A minifier renames classes, so the name of a built-in subclass is derived from its code.
    if (this.constructor !== classOf(this)) return this.constructor.name;
    const code = (this as Branded)[brand]!;
    return `${code.toLowerCase().replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase())}Error`;
  }
}

/**
 * Builds the human-readable message from the code, what happened, the path, the outcome and the
 * hint. A part is left out if the text already contains it. A very long path is shortened, because
 * an invalid one can have any length.
 */
function composeMessage(init: ZklErrorInit): string {
  const prefix = `${init.code}: `;
  const happened = init.message.startsWith(prefix) ? init.message.slice(prefix.length) : init.message;
  const path = init.path ?? '';
  const shown = path.length > 4_096 ? `${path.slice(0, 99)}…` : path;
  let message = `${prefix}${withoutFullStop(happened)}${happened.includes(path) ? '' : ` (${shown})`}.`;
  if (init.outcome === 'unknown' && !/may have been applied/.test(message))
    message += ' The write may have been applied, or may still be applied later.';
  const hint = withoutFullStop(init.hint ?? '');
  return message.includes(hint) ? message : `${message} ${hint}.`;
}

function withoutFullStop(sentence: string): string {
  return sentence.replace(/\.$/, '');
}

/**
 * {@link ZklErrorCode} `NO_NODE`: there is no znode at the path (or, for a create, at its parent).
 */
export class NoNodeError extends ZklError {}
/** {@link ZklErrorCode} `NODE_EXISTS`: a znode already exists at the path. */
export class NodeExistsError extends ZklError {}
/**
 * {@link ZklErrorCode} `BAD_VERSION`: the znode does not have the version that the call expected.
 */
export class BadVersionError extends ZklError {}
/** {@link ZklErrorCode} `NOT_EMPTY`: the znode has children, and so cannot be deleted. */
export class NotEmptyError extends ZklError {}
/** {@link ZklErrorCode} `BAD_ARGUMENTS`: a path, an option or a value is malformed. */
export class BadArgumentsError extends ZklError {}
/**
 * {@link ZklErrorCode} `NO_QUORUM`: no majority of servers was available to order the request
 * before its deadline.
 */
export class NoQuorumError extends ZklError {}
/**
 * {@link ZklErrorCode} `TIMEOUT`: the deadline passed while the client waited for a response.
 *
 * `instanceof TimeoutError` is also true if a recipe's wait timed out, such as that for a lock.
 * That error has the same fields, but is a `DOMException`, with the numeric `code` of one.
 */
export class TimeoutError extends ZklError {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return super[Symbol.hasInstance](value) || (this === TimeoutError && waitBrand in Object(value));
  }
}
/**
 * {@link ZklErrorCode} `ABORTED`: the caller's signal was aborted. The signal's reason is the
 * `cause`.
 */
export class AbortedError extends ZklError {}
/**
 * {@link ZklErrorCode} `CONNECTION_LOSS`: no server could be reached before the deadline, or every
 * connection broke.
 */
export class ConnectionLossError extends ZklError {}

/** The codes that have a subclass of their own. */
const classes: ReadonlyMap<string, typeof ZklError> = new Map<KnownErrorCode, typeof ZklError>([
  ['NO_NODE', NoNodeError],
  ['NODE_EXISTS', NodeExistsError],
  ['BAD_VERSION', BadVersionError],
  ['NOT_EMPTY', NotEmptyError],
  ['BAD_ARGUMENTS', BadArgumentsError],
  ['NO_QUORUM', NoQuorumError],
  ['TIMEOUT', TimeoutError],
  ['ABORTED', AbortedError],
  ['CONNECTION_LOSS', ConnectionLossError],
]);
for (const [value, { prototype }] of [['ZKL', ZklError] as const, ...classes])
  Object.defineProperty(prototype, brand, { value });

/** This copy's class for the built-in class that an error of any copy was derived from. */
function classOf(error: ZklError): typeof ZklError {
  return classes.get((error as Branded)[brand]!) ?? ZklError;
}

/** Creates an error of the subclass that belongs to the code. @internal */
export function makeError(init: ErrorParts): ZklError {
  const ErrorClass = classes.get(init.code) ?? ZklError;
  return new ErrorClass(init);
}

/** Creates the error of a wait that timed out: see {@link TimeoutError}. @internal */
export function waitTimeout(message: string, path?: string): DOMException {
  const error = Object.defineProperty(new DOMException(message, 'TimeoutError'), waitBrand, { value: true });
  return Object.assign(error, { outcome: 'rejected', retryable: true, path, attempts: 0 });
}

/** Replaces an error's stack by the callers of `below`, where the engine can do so. @internal */
export function recaptureStack(error: unknown, below: () => unknown): void {
  if (error instanceof Error || isZklError(error))
    (Error as Partial<ErrorConstructor>).captureStackTrace?.(error, below);
}

/**
 * Checks whether a caught value is a {@link ZklError}, of this or another copy of this package.
 */
export function isZklError(error: unknown): error is ZklError;
/** Checks whether a caught value is a {@link ZklError} with the given code. */
export function isZklError<C extends ZklErrorCode>(error: unknown, code: C): error is ZklError & { readonly code: C };
export function isZklError(error: unknown, code?: ZklErrorCode): boolean {
  if (typeof error !== 'object' || error === null || !(brand in error)) return false;
  return code === undefined || (error as { readonly code?: unknown }).code === code;
}
