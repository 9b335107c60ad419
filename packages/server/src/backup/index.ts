export { BackupError, type BackupErrorCode } from './backup-error.js';
export { readBackupHead } from './backup-file.js';
export { followCluster, type FollowEvent, type FollowOptions, type FollowSource } from './follow-cluster.js';
export { isFollowFolder } from './follow-files.js';
export type { BackupHead } from './heads.js';
export { loadBackup, type LoadedBackup, type Until } from './load-backup.js';
export { verifyBackup, type VerifiedRange } from './verify-backup.js';
