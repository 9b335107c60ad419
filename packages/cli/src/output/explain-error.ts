import { isZklError, ZklError } from '@zkl/client-sdk';
import { errorPartsOf } from '@zkl/client-sdk/internal/tools';
import { rewriteCommandHint } from '@zkl/server/internal/command-line';
import { CertificateError } from '@zkl/server/internal/certificates';
import { ClusterError } from '../local-cluster/errors.ts';
import { showLines } from './format-value.ts';
import type { JsonObject } from './output.ts';
import type { Style } from './style.ts';
import { formatZxid, hexZxid } from '../base/format-zxid.ts';

/**
 * Exit codes. An unknown outcome has its own code, 3, because a script must not blindly retry a
 * write that may have been applied.
 */
export const EXIT_OK = 0;
export const EXIT_FAILED = 1;
export const EXIT_USAGE = 2;
export const EXIT_UNKNOWN = 3;
export const EXIT_INTERRUPTED = 130;

export const NO_EFFECT = 'none: nothing was changed';
const READ_FIRST = 'Read before writing again: a blind retry could apply the write twice.';

/** A command was invoked incorrectly. `message` says what is wrong, and `hint` how to fix it. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

/** A command failed for a reason other than a usage error or an error from the cluster. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
  readonly code: string;
  readonly hint: string | undefined;
  /** What the command has written, if it is one that writes. */
  readonly effect: string | undefined;
  readonly exitCode: number;

  constructor(
    code: string,
    message: string,
    hint?: string,
    outcome: { effect?: string | undefined; exitCode?: number } = {},
  ) {
    super(message);
    this.code = code;
    this.hint = hint;
    this.effect = outcome.effect;
    this.exitCode = outcome.exitCode ?? EXIT_FAILED;
  }
}

/** An error for the user: what happened, whether the write took effect, and what to do next. */
export interface Explanation {
  readonly code: string;
  readonly happened: string;
  /** Whether the write took effect; undefined if the command does not write. */
  readonly effect: string | undefined;
  readonly hint: string | undefined;
  readonly exitCode: number;
  readonly json: JsonObject;
}

/**
 * @param isWrite - Whether the command was one that changes something in the cluster.
 * @param unknownHint - What to do if the outcome of that change is unknown.
 * @param isLocal - Whether the servers are those of a local cluster, which `zkl cluster` manages.
 * @param command - The name of the command that failed.
 */
export function explainError(
  error: unknown,
  isWrite: boolean,
  unknownHint = READ_FIRST,
  isLocal = false,
  command = '',
): Explanation {
  if (isZklError(error)) {
    const hint = isWrite && error.outcome === 'unknown' ? unknownHint : hintOf(error, isLocal, command);
    return explainZklError(error, isWrite, hint);
  }
  if (error instanceof ClusterError)
    return plain(error.code, error.message, error.hint, wrongUsage.has(error.code) ? EXIT_USAGE : EXIT_FAILED);
  if (error instanceof UsageError || error instanceof CertificateError)
    return plain('USAGE', error.message, error.hint, EXIT_USAGE);
  if (error instanceof CommandError) return plain(error.code, error.message, error.hint, error.exitCode, error.effect);
  if (Error.isError(error) && error.name === 'AbortError')
    return plain(
      'INTERRUPTED',
      'interrupted',
      undefined,
      EXIT_INTERRUPTED,
      dataWriters.has(command) ? NO_EFFECT : undefined,
    );
  const { code, message } = Error.isError(error)
    ? (error as NodeJS.ErrnoException)
    : { code: undefined, message: String(error) };
  // An unexpected error may have occurred after the write was sent, so the outcome is unknown.
  return plain(code ?? 'INTERNAL', message, undefined, code === undefined && isWrite ? EXIT_UNKNOWN : EXIT_FAILED);
}

/**
 * These commands end with a plain abort only before their first write. Others, such as
 * `cluster resize`, may be between two steps.
 */
const dataWriters: ReadonlySet<string> = new Set(['create', 'put', 'set', 'txn', 'import', 'apply', 'cp', 'mv']);

/** Error codes that are caused by the user's arguments. */
const wrongUsage: ReadonlySet<string> = new Set(['BAD_ARGUMENTS', 'UNKNOWN_SERVER', 'INVALID_OPTION']);

export function formatExplanation(explanation: Explanation, style: Style): string {
  const { code, happened, effect, hint } = explanation;
  const lines = [`${style.bad(code)}  ${showLines(happened)}`];
  if (effect !== undefined) lines.push(`  ${style.quiet('effect')}  ${effect}`);
  if (hint !== undefined) lines.push(`  ${style.quiet('to do ')}  ${showLines(rewriteCommandHint(hint))}`);
  return lines.join('\n');
}

function plain(
  code: string,
  happened: string,
  hint: string | undefined,
  exitCode: number,
  effect?: string,
): Explanation {
  return {
    code,
    happened,
    effect,
    hint,
    exitCode,
    json: { error: { code, message: happened, effect, hint } },
  };
}

function explainZklError(error: ZklError, isWrite: boolean, hint: string | undefined): Explanation {
  const { code, outcome, retryable, path, zxid } = error;
  const message = withoutSdkAdvice(error);
  const effect = isWrite ? effectOf(error) : undefined;
  const exitCode = exitCodeOf(error, isWrite);
  const json = {
    error: {
      code,
      message,
      outcome: isWrite ? outcome : undefined,
      retryable,
      path,
      zxid: zxid === undefined ? undefined : hexZxid(zxid),
      hint,
    },
  };
  // The messages of the servers and the SDK include their advice, but also the user's path.
  const text = message.startsWith(`${code}: `) ? message.slice(code.length + 2) : message;
  const happened = (path ? text.split(path) : [text]).map((part) => rewriteCommandHint(part)).join(path);
  return { code, happened, effect, hint, exitCode, json };
}

function exitCodeOf({ code, outcome }: ZklError, isWrite: boolean): number {
  if (isWrite && outcome === 'unknown') return EXIT_UNKNOWN;
  if (code === 'ABORTED') return EXIT_INTERRUPTED;
  return wrongUsage.has(code) ? EXIT_USAGE : EXIT_FAILED;
}

/** Translates advice that is meant for programs, or drops it in favour of the command's hint. */
function withoutSdkAdvice(error: ZklError): string {
  const parts = errorPartsOf(error);
  const withHint = (hint?: string): string => new ZklError({ ...parts, hint }).message;
  if (parts.variant === 'parent') return withHint('Create it first, or use `create -p`');
  if (parts.variant === 'default' && (error.code === 'NO_NODE' || error.code === 'NOT_EMPTY')) return withHint();
  return error.message;
}

/** What to do about a znode that a command expected to exist. */
export function missingZnodeHint(path = ''): string {
  return `Check the path with \`ls\`.${path.includes('*') ? ' Paths have no wildcards: `find --name` searches by pattern.' : ''}`;
}

function effectOf({ outcome, zxid }: ZklError): string {
  if (outcome === 'unknown') return 'UNKNOWN: the write may have been applied, or may yet be';
  if (zxid === undefined || zxid === 0n) return 'none: the write was not applied, and never will be';
  return `none: it was ordered at zxid ${formatZxid(zxid)} and rejected by every server`;
}

const hints: Readonly<Record<string, string>> = {
  BAD_ARGUMENTS: 'See `help` for the usage of the command.',
  NODE_EXISTS: 'Update the znode with `set`, or choose another path.',
  BAD_VERSION: 'The znode has changed. Read it again with `get`, then retry with its current mzxid or version.',
  NOT_EMPTY: 'Delete its children first (`ls` lists them), or delete the whole subtree with `rm -r` or `delete -R`.',
  SESSION_EXPIRED: 'Its ephemeral znodes and locks are gone. The next command that needs a session opens a new one.',
  NO_AUTH:
    'Run `whoami` to see your identity and permissions. Authenticate as another caller with --token-file, or with --cert-file and --key-file.',
  CREDENTIALS_REFUSED: 'Check --token-file, ZKL_TOKEN and --cert-file. Servers reload a changed policy within 10 s.',
  TLS_FAILED: 'Check --ca-file, --cert-file and --key-file. `cert show <file>` prints the certificates in a file.',
  QUOTA_EXCEEDED: 'Inspect the quota with `quota <path>`, and change it with `quota set`.',
  MEMORY_FULL: 'See what uses the memory with `du` and `find --larger-than 100k`, and delete what is not needed.',
  TOO_MANY_NODES: 'Delete smaller subtrees one at a time.',
  NO_QUORUM: 'A majority of the voters must be up. Check them with `status`, and start those that are down.',
  NOT_SYNCED: 'Check with `status` that a quorum of the servers is serving, then try again.',
  CONNECTION_LOSS: 'Check that the servers are running, and that --endpoints is correct.',
  TIMEOUT: 'Check the servers with `status` and try again, or increase --timeout.',
};

const localHints: Readonly<Record<string, string>> = {
  ...hints,
  NO_QUORUM:
    'A majority of the voters must be up. Check them with `status`, and start one with `cluster restart <id>`.',
  CONNECTION_LOSS: 'Check that the servers are running: `zkl cluster status`.',
};

function hintOf(error: ZklError, isLocal: boolean, command: string): string | undefined {
  const { variant } = errorPartsOf(error);
  if (variant === 'removed') return 'Set --endpoints to the current members. `members` lists them.';
  if (variant === 'depth' || variant === 'ttl') return undefined;
  if (variant === 'grant')
    return 'Run `whoami` to see your grants. Only a caller with a grant higher up can create their ancestors.';
  if (command.startsWith('schedules') && (error.code === 'NO_NODE' || error.code === 'NOT_EMPTY'))
    return '`schedules` lists the jobs, and `schedules NAME` the instances of one.';
  if ((command === 'schedules retry' || command === 'schedules cancel') && error.code === 'BAD_ARGUMENTS')
    return '`schedules NAME` shows the runs of the job, and their outcomes.';
  if (error.code === 'NODE_EXISTS' && command === 'create')
    return 'Update the znode with `set`, or choose another path. `create --if-absent` accepts an existing znode.';
  if (error.code === 'NO_NODE') {
    if (command === 'rm' || command === 'delete')
      return `${missingZnodeHint(error.path)} \`rm -f\` accepts a missing znode.`;
    const isCreatable = command === 'create' || command === 'set';
    return `${missingZnodeHint(error.path)}${isCreatable ? ' `create -p` and `put` create a znode with its missing parents.' : ''}`;
  }
  return (isLocal ? localHints : hints)[error.code] ?? (error.retryable ? 'Try again.' : undefined);
}
