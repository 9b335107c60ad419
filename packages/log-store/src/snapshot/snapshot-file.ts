import {
  MemberListError,
  sameZxid,
  splitSnapshot,
  type LoggedMemberList,
  type SnapshotReader,
  type StateSnapshot,
  type Zxid,
} from '@zkl/consensus';
import type { Disk, DiskFile } from '../disk/disk.ts';
import { LogStoreError, systemCodeOf } from '../base/errors.ts';
import {
  SNAPSHOT_BLOCK_BYTES,
  SNAPSHOT_BLOCK_HEADER_BYTES,
  SNAPSHOT_FOOTER_BYTES,
  SNAPSHOT_HEADER_BYTES,
} from '../base/format.ts';
import {
  decodeSnapshotFooter,
  decodeSnapshotHeader,
  isSnapshotBlock,
  snapshotBlockBytes,
  snapshotFileBytes,
  type SnapshotFooter,
  type SnapshotHeader,
} from './snapshot-format.ts';

/** A snapshot file whose header and footer are intact. */
export interface SnapshotInfo extends SnapshotFooter {
  readonly header: SnapshotHeader;
  readonly zxid: Zxid;
  readonly path: string;
  readonly fileBytes: number;
}

/** The size of the buffer through which a snapshot is read. */
const WINDOW_BYTES = 16 * (SNAPSHOT_BLOCK_BYTES + SNAPSHOT_BLOCK_HEADER_BYTES);

/**
 * Reads the header and footer of a snapshot file, and checks them against the zxid in its name.
 *
 * @throws LogStoreError SNAPSHOT_DAMAGED if they are corrupt or do not match.
 */
export async function readSnapshotInfo(disk: Disk, path: string, zxid: Zxid): Promise<SnapshotInfo> {
  const file = await disk.open(path, 'read');
  try {
    const fileBytes = await file.size();
    const header = decodeSnapshotHeader(await readExactly(file, 0, SNAPSHOT_HEADER_BYTES, path));
    if (header === undefined || !sameZxid(header.zxid, zxid)) throw damaged(path, 'its header is wrong');
    const footerBytes = await readExactly(
      file,
      Math.max(fileBytes - SNAPSHOT_FOOTER_BYTES, 0),
      SNAPSHOT_FOOTER_BYTES,
      path,
    );
    const footer = decodeSnapshotFooter(footerBytes, header);
    if (footer === undefined) throw damaged(path, 'its footer is wrong');
    if (snapshotFileBytes(footer) !== fileBytes) throw damaged(path, 'its length is wrong');
    return { ...footer, header, zxid, path, fileBytes };
  } catch (error) {
    throw unreadable(path, error);
  } finally {
    await file.close();
  }
}

/**
 * Opens a snapshot for reading. Each block is verified before it is yielded. With `reuseBuffers`,
 * its bytes are valid only until the next one is requested.
 */
export async function openSnapshotFile(
  disk: Disk,
  info: SnapshotInfo,
  reuseBuffers: boolean,
): Promise<SnapshotReader & AsyncDisposable> {
  const file = await disk.open(info.path, 'read');
  let closed = false;
  const close = async (): Promise<void> => {
    if (closed) return;
    closed = true;
    await file.close();
  };
  return {
    zxid: { ...info.zxid },
    sizeBytes: info.stateBytes,
    chunks: blocksOf(file, info, close, reuseBuffers),
    close,
    [Symbol.asyncDispose]: close,
  };
}

/**
 * Opens a snapshot, with its member list separated from the state.
 * @throws LogStoreError SNAPSHOT_DAMAGED.
 */
export async function openSnapshotState(disk: Disk, info: SnapshotInfo, reuseBuffers: boolean): Promise<StateSnapshot> {
  const reader = await openSnapshotFile(disk, info, reuseBuffers);
  try {
    return await splitSnapshot(reader);
  } catch (error) {
    await reader.close();
    throw error instanceof MemberListError ? damaged(info.path, error.message, error) : error;
  }
}

/**
 * Reads the whole snapshot, and returns its member list, if it has one.
 * @throws LogStoreError SNAPSHOT_DAMAGED.
 */
export async function verifySnapshot(disk: Disk, info: SnapshotInfo): Promise<LoggedMemberList | undefined> {
  const reader = await openSnapshotState(disk, info, true);
  try {
    for await (const _ of reader.chunks);
    return reader.memberList;
  } finally {
    await reader.close();
  }
}

async function* blocksOf(
  file: DiskFile,
  info: SnapshotInfo,
  close: () => Promise<void>,
  reuseBuffers: boolean,
): AsyncGenerator<Uint8Array, void> {
  try {
    const end = info.fileBytes - SNAPSHOT_FOOTER_BYTES;
    // Reuse one buffer. New buffers would be promoted to V8's old generation and pile up there.
    const window = new Uint8Array(Math.min(WINDOW_BYTES, end - SNAPSHOT_HEADER_BYTES));
    let position = SNAPSHOT_HEADER_BYTES;
    let number = 0;
    while (position < end) {
      const bytes = window.subarray(0, Math.min(WINDOW_BYTES, end - position));
      await fillFrom(file, position, bytes, info.path);
      let at = 0;
      for (;;) {
        const length = snapshotBlockBytes(bytes, at);
        if (length === undefined) {
          if (at + SNAPSHOT_BLOCK_HEADER_BYTES <= bytes.byteLength)
            throw damaged(info.path, `the length of block ${number} is wrong`);
          break;
        }
        const next = at + SNAPSHOT_BLOCK_HEADER_BYTES + length;
        if (next > bytes.byteLength) break;
        if (!isSnapshotBlock(bytes, at, length, info.header, number))
          throw damaged(info.path, `the checksum of block ${number} is wrong`);
        const chunk = bytes.subarray(at + SNAPSHOT_BLOCK_HEADER_BYTES, next);
        yield reuseBuffers ? chunk : chunk.slice();
        number += 1;
        at = next;
      }
      if (at === 0) throw damaged(info.path, `block ${number} is cut short`);
      position += at;
    }
    if (number !== info.blocks) throw damaged(info.path, `it has ${number} blocks instead of ${info.blocks}`);
  } catch (error) {
    throw unreadable(info.path, error);
  } finally {
    await close();
  }
}

async function readExactly(file: DiskFile, position: number, length: number, path: string): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  await fillFrom(file, position, bytes, path);
  return bytes;
}

async function fillFrom(file: DiskFile, position: number, bytes: Uint8Array, path: string): Promise<void> {
  const count = await file.read(bytes, position);
  if (count !== bytes.byteLength) throw damaged(path, 'it is cut short');
}

/** Converts a read error (EIO) into SNAPSHOT_DAMAGED, and returns other errors unchanged. */
function unreadable(path: string, error: unknown): unknown {
  return systemCodeOf(error) === 'EIO' ? damaged(path, 'the disk cannot read it', error) : error;
}

function damaged(path: string, why: string, cause?: unknown): LogStoreError {
  return new LogStoreError(
    'SNAPSHOT_DAMAGED',
    `The snapshot ${path} is damaged: ${why}. Restart the server: it falls back or asks a peer.`,
    {
      cause,
    },
  );
}
