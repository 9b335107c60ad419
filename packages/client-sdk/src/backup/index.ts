export { backupSource } from './backup-source.ts';
export type { BackupStream, SavedBackup } from './backup-target.ts';
/** @internal For `zkl` and the server, which also write backups and secrets. */
export { makePrivateDirectory } from './private-directory.ts';
/** @internal For `zkl`, which replaces its own files in the same way. */
export { renameFile } from './rename-file.ts';
export { saveBackup, type SaveBackupOptions } from './save-backup.ts';
