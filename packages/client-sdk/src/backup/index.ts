export { backupSource } from './backup-source.js';
export type { BackupStream, SavedBackup } from './backup-target.js';
export { saveBackup, type SaveBackupOptions } from './save-backup.js';
