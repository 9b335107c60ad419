export { decodeRecord, encodeRecord, recordBytesAt, recordOf, type DecodedRecord } from './log/record.ts';
export { FileLogStore } from './file-log-store.ts';
export type { LogEntry } from './log/entries-after.ts';
export { type FileLogStoreOptions, SEGMENT_BYTES_MIN } from './options.ts';
export { LogStoreError, type LogStoreErrorCode, type LogStoreErrorKind } from './base/errors.ts';
export type { Disk, DiskFile, OpenMode } from './disk/disk.ts';
export { nodeDisk } from './disk/node-disk.ts';
export { renameFile } from './disk/rename-file.ts';
export type { DiskOperation, DiskOperationKind } from './disk/disk-operation.ts';
export { MemoryDisk, type MemoryDiskOptions } from './disk/memory-disk.ts';
export { openDataFolder, readServerId, refuseUnfinishedRestore, type DataFolderOptions } from './data-directory.ts';
export type { FolderIdentity } from './directory/identity.ts';
export {
  inspectFolder,
  type FolderInspection,
  type InspectedSegment,
  type InspectedSnapshot,
  type InspectOptions,
} from './inspect.ts';
export type { LogPosition } from './log/segment-file.ts';
export { lockFolder, type FolderLock } from './directory/directory-lock.ts';
export { moveDataAside } from './move-data-aside.ts';
export { isDataFolder, RestoreTarget, type RestoredData } from './restore-target.ts';
export { readStoppedFolder, type StoppedFolder } from './directory/read-offline-data.ts';
