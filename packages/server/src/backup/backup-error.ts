/**
 * - `BACKUP_DAMAGED`: data is corrupt or missing. The message names the file and the byte range.
 * - `BACKUP_UNUSABLE`: the path does not exist, is not a backup, needs a later release, or does not
 *   contain the requested state.
 */
export type BackupErrorCode = 'BACKUP_DAMAGED' | 'BACKUP_UNUSABLE';

/** Thrown when a backup cannot be read, or when `zkl backup follow` cannot use its directory. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function unusable(message: string): BackupError {
  return new BackupError('BACKUP_UNUSABLE', message);
}

/** The error for intact data that only a later release can read. */
export function needsUpgrade(reason: string, release?: string): BackupError {
  return unusable(
    `${reason}: upgrade this program to ${release === undefined ? "the servers' release" : `release ${release}`}`,
  );
}

/** Returns a `catch` handler that converts a file system error to a BackupError naming `path`. */
export function unreadable(path: string): (error: NodeJS.ErrnoException) => never {
  return (error) => {
    if (error.code === 'EISDIR') throw unusable(`${path} is a directory: name one backup file in it`);
    throw unusable(error.code === 'ENOENT' ? `${path} does not exist` : `${path} cannot be read: ${error.message}`);
  };
}
