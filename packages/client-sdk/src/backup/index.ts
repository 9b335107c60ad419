export { backupSource } from './backup-source.js';
export type { BackupStream, SavedBackup } from './backup-target.js';
/** @internal For `zkl` and the server, which also write backups and secrets. */
export { makePrivateDirectory } from './private-directory.js';
/** @internal For `zkl`, which replaces its own files in the same way. */
export { renameFile } from './rename-file.js';
export { saveBackup, type SaveBackupOptions } from './save-backup.js';
