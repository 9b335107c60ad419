/**
 * Backups. Replication does not protect against losing a majority of disks or against deleting data
 * by mistake, so a server can stream its state as a checksummed backup file, and `followCluster`
 * copies every later write for point-in-time recovery. This entry point has the parts that run
 * without a server: following, loading and verifying. `restore/` turns a backup into a data
 * directory.
 */
export { BackupError, type BackupErrorCode } from './backup-error.ts';
export { readBackupHead } from './backup-file.ts';
export { followCluster, type FollowEvent, type FollowOptions, type FollowSource } from './continuous-backup.ts';
export { isFollowFolder } from './continuous-backup-file-names.ts';
export type { BackupHead } from './headers.ts';
export { loadBackup, type LoadedBackup } from './load-backup.ts';
export { replayChanges, type ChangeVisitor } from './replay-changes.ts';
export { parseUntil } from './parse-restore-point.ts';
export { isAfter, type Moment, type Until } from './restore-point.ts';
export { verifyBackup, type VerifiedRange } from './verify-backup.ts';
