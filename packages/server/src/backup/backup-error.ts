/**
 * - `BACKUP_DAMAGED`: bytes are wrong or missing. The message names the file and the place.
 * - `BACKUP_UNUSABLE`: it is not there, is no backup, or does not hold what is asked for.
 */
export type BackupErrorCode = 'BACKUP_DAMAGED' | 'BACKUP_UNUSABLE';

/** Why a backup cannot be read, or a folder cannot be followed into. */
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

/** For `catch`: turns an error of the system into one that names the path. */
export function unreadable(path: string): (error: NodeJS.ErrnoException) => never {
  return (error) => {
    throw unusable(error.code === 'ENOENT' ? `${path} does not exist` : `${path} cannot be read: ${error.message}`);
  };
}
