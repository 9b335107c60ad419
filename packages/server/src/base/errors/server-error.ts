/**
 * The errors that prevent a server from starting or force it to stop. Supervisors and embedding
 * applications must be able to distinguish bad configuration from a failing disk, so each error has
 * a stable code and an exit code. Like everything in `base/` (logging, request failures, file
 * reloading), this is shared by all layers of the server and imports none of them.
 */
/** Why a server failed to start or stopped running. These codes are stable. */
export type ServerErrorCode =
  /** An option is missing, unknown or out of range; or options contradict each other. */
  | 'CONFIGURATION'
  | 'PORT_IN_USE'
  | 'ADDRESS_NOT_AVAILABLE'
  /** Another running process has locked the data directory. */
  | 'DATA_FOLDER_IN_USE'
  /**
   * The data directory belongs to another server or cluster, or has a format that this version
   * cannot read.
   */
  | 'DATA_FOLDER_FOREIGN'
  /** The data directory cannot be created, read or written. */
  | 'DATA_FOLDER_UNUSABLE'
  /** Reading, writing or syncing the log failed, so the server cannot guarantee durability. */
  | 'DISK'
  /**
   * Data that may have been acknowledged is unreadable, and there is no other server to recover it
   * from.
   */
  | 'DAMAGE'
  /** The process or the system has no file descriptor left. */
  | 'TOO_MANY_OPEN_FILES'
  /** Any other error. This indicates a bug in zkl. */
  | 'INTERNAL';

/** The process exit code for each error code. A graceful shutdown exits with 0. */
export const EXIT_CODES = {
  CONFIGURATION: 2,
  PORT_IN_USE: 2,
  ADDRESS_NOT_AVAILABLE: 2,
  DATA_FOLDER_IN_USE: 2,
  DATA_FOLDER_FOREIGN: 2,
  DATA_FOLDER_UNUSABLE: 2,
  DISK: 3,
  DAMAGE: 4,
  TOO_MANY_OPEN_FILES: 1,
  INTERNAL: 1,
} as const satisfies Record<ServerErrorCode, number>;

/**
 * The error with which a server fails to start or stops running. The message says what happened and
 * what to do, and never contains a secret.
 */
export class ServerError extends Error {
  readonly code: ServerErrorCode;

  constructor(code: ServerErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'ServerError';
    this.code = code;
  }

  /** The exit code of `zkl-server` for this error. */
  get exitCode(): number {
    return EXIT_CODES[this.code];
  }
}
