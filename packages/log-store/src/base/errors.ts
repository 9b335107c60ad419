/** The category of an error, which determines the server's exit code. */
export type LogStoreErrorKind = 'configuration' | 'disk' | 'damage' | 'input' | 'resources';

const KINDS = {
  /** A running process, possibly this one, has the data directory open. */
  FOLDER_IN_USE: 'configuration',
  /** The data directory belongs to a server with another id. */
  FOLDER_OF_OTHER_SERVER: 'configuration',
  /** The data directory belongs to another cluster. */
  FOLDER_OF_OTHER_CLUSTER: 'configuration',
  /** The path exists but is not a directory. */
  FOLDER_NOT_A_FOLDER: 'configuration',
  /** This user cannot create, read or write the data directory. */
  FOLDER_NOT_WRITABLE: 'configuration',
  /** The directory contains files that do not belong to zkl. */
  FOLDER_FOREIGN: 'configuration',
  /** The data directory has a format that this release does not support. */
  FOLDER_FORMAT_UNKNOWN: 'configuration',
  /** The file that identifies the data directory is unreadable. */
  FOLDER_DAMAGED: 'damage',
  /**
   * There is no space for the next segment or snapshot. Nothing was written, the operation may be
   * retried, and reads still work.
   */
  DISK_FULL: 'disk',
  /**
   * A write, sync or rename failed. It is unknown what reached the disk, so the operation is never
   * retried and the store accepts no more writes.
   */
  DISK_FAILED: 'disk',
  /**
   * The process or the system has no file descriptor left. An operation may have been interrupted,
   * so the consequences are those of DISK_FAILED.
   */
  TOO_MANY_OPEN_FILES: 'resources',
  /** A block that was readable earlier has become corrupt. No corrupt data was returned. */
  LOG_DAMAGED: 'damage',
  /** A snapshot is corrupt. No corrupt data was returned. */
  SNAPSHOT_DAMAGED: 'damage',
  /**
   * The log was truncated or replaced while a snapshot was being saved, so that snapshot is
   * obsolete.
   */
  SNAPSHOT_OVERTAKEN: 'input',
  /** The bytes are not a valid log record. */
  RECORD_INVALID: 'input',
  /** The call is invalid, and changed nothing. The message names the field. */
  ARGUMENT_INVALID: 'input',
  /** Too many calls are pending, or a file is in use. The call changed nothing: retry it. */
  STORE_BUSY: 'input',
  /** The store was closed. */
  STORE_CLOSED: 'input',
} as const satisfies Record<string, LogStoreErrorKind>;

/** A stable code that applications may match on. The error's message may change. */
export type LogStoreErrorCode = keyof typeof KINDS;

/** The error type for every expected failure of this package. */
export class LogStoreError extends Error {
  override readonly name = 'LogStoreError';
  readonly code: LogStoreErrorCode;

  constructor(code: LogStoreErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  get kind(): LogStoreErrorKind {
    return KINDS[this.code];
  }

  /**
   * The exit code of a server that stops because of this error: 2 for configuration, 3 for disk, 4
   * for damage, and 1 otherwise.
   */
  get exitCode(): 1 | 2 | 3 | 4 {
    const codes = { configuration: 2, disk: 3, damage: 4, input: 1, resources: 1 } as const;
    return codes[this.kind];
  }
}

/** Returns the system error code, such as ENOENT, ENOSPC or EIO, if the error has one. */
export function systemCodeOf(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined;
  return typeof error.code === 'string' ? error.code : undefined;
}

/** Settles like `work`, but resolves with `fallback` if its file or directory does not exist. */
export async function unlessMissing<T>(work: Promise<T>, fallback: T): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return fallback;
    throw error;
  }
}

/** The system error codes for a full disk and for an exhausted disk quota. */
export const DISK_FULL_CODES: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT']);

/** It has the code of a full disk, because the caller does the same: keep the data, and retry. */
export function directoryLost(directory: string): LogStoreError {
  return new LogStoreError('DISK_FULL', `Nothing was written: ${directory} has been deleted, moved or replaced.`);
}

/** What to do after the system errors that a setting of the host causes, on an intact disk. */
const DISK_ADVICE: ReadonlyMap<string, string> = new Map([
  ['EACCES', "let the server's user write to the data directory and its files"],
  ['EFBIG', 'raise the limit on the size of files (ulimit -f or LimitFSIZE)'],
]);

/** What to do after an error for which `isOutOfDescriptors` holds. */
export const DESCRIPTOR_ADVICE =
  'raise the limit on open files (ulimit -n or LimitNOFILE; for ENFILE, fs.file-max), or find what leaks them, then start again';

/** Whether this system error says that the process or the system has too many open files. */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = systemCodeOf(error);
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Whether a write that has failed with this error leaves the store in an unknown state. */
export function isStoreFailure(error: unknown): error is LogStoreError {
  return error instanceof LogStoreError && (error.code === 'DISK_FAILED' || error.code === 'TOO_MANY_OPEN_FILES');
}

/**
 * Converts a system error to a LogStoreError. A LogStoreError, or an error without a system code (a
 * bug or an abort), is returned unchanged.
 */
export function diskError(doing: string, cause: unknown): Error {
  const code = systemCodeOf(cause);
  if (cause instanceof LogStoreError) return cause;
  if (code === undefined) return Error.isError(cause) ? cause : new Error(String(cause));
  if (DISK_FULL_CODES.has(code)) {
    return new LogStoreError(
      'DISK_FULL',
      `The disk ran out of space while ${doing}: free some space; a running server recovers automatically.`,
      { cause },
    );
  }
  if (isOutOfDescriptors(cause)) {
    return new LogStoreError(
      'TOO_MANY_OPEN_FILES',
      `No file descriptor was left (${code}) while ${doing}: ${DESCRIPTOR_ADVICE}.`,
      { cause },
    );
  }
  const advice = DISK_ADVICE.get(code) ?? 'check the disk and its mount';
  return new LogStoreError(
    'DISK_FAILED',
    `The disk failed (${code}) while ${doing}: ${advice}, then start the server again.`,
    { cause },
  );
}

export function isDiskFull(error: unknown): boolean {
  return error instanceof LogStoreError && error.code === 'DISK_FULL';
}

/**
 * Checks a condition that must always hold. It stays enabled in production, because a store with
 * inconsistent state must not continue.
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(`log-store invariant broken: ${message}`);
}
