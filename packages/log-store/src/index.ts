export { decodeRecord, encodeRecord, recordBytesAt, recordOf, type DecodedRecord } from './log/record.js';
export { FileLogStore } from './file-log-store.js';
export type { LogEntry } from './log/entries-after.js';
export { type FileLogStoreOptions, SEGMENT_BYTES_MIN } from './options.js';
export { LogStoreError, type LogStoreErrorCode, type LogStoreErrorKind } from './base/errors.js';
export type { Disk, DiskFile, OpenMode } from './disk/disk.js';
export { nodeDisk } from './disk/node-disk.js';
export { renameFile } from './disk/rename-file.js';
export type { DiskOperation, DiskOperationKind } from './disk/disk-operation.js';
export { MemoryDisk, type MemoryDiskOptions } from './disk/memory-disk.js';
export { openDataFolder, readServerId, refuseUnfinishedRestore, type DataFolderOptions } from './data-directory.js';
export type { FolderIdentity } from './directory/identity.js';
export {
  inspectFolder,
  type FolderInspection,
  type InspectedSegment,
  type InspectedSnapshot,
  type InspectOptions,
} from './inspect.js';
export type { LogPosition } from './log/segment-file.js';
export { lockFolder, type FolderLock } from './directory/directory-lock.js';
export { moveDataAside } from './move-data-aside.js';
export { isDataFolder, RestoreTarget, type RestoredData } from './restore-target.js';
export { readStoppedFolder, type StoppedFolder } from './directory/read-offline-data.js';
