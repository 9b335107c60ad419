// Finds and opens the files in ZooKeeper's `dataDir` and `dataLogDir`. Nothing is written there.
import { createReadStream } from 'node:fs';
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { compareZxids, type Zxid } from '@zkl/wire';
import { FormatError, ImportError } from './import-error.ts';

const CHUNK_BYTES = 1 << 20;
const FILE_NAME = /^(?:(snapshot)\.([\da-f]{1,16})(?:\.gz|\.snappy)?|log\.([\da-f]{1,16}))$/;
const EPOCH_FILES = ['acceptedEpoch', 'currentEpoch'];

/** A snapshot or a transaction log. */
export interface DataFile {
  readonly path: string;
  /** The zxid in its name. */
  readonly zxid: Zxid;
  /** Yields its uncompressed content. */
  open(): AsyncGenerator<Uint8Array, void>;
}

/** The files of one ZooKeeper server, each kind sorted by zxid. */
export interface DataFiles {
  readonly snapshots: readonly DataFile[];
  readonly logs: readonly DataFile[];
}

export interface FoundFiles extends DataFiles {
  /** The highest epoch that the server has accepted, or 0 for a standalone server. */
  readonly acceptedEpoch: number;
  /** Changes whenever ZooKeeper writes to a file. */
  readonly fingerprint: string;
}

/** Receives the part of a file that has been read, from 0 to 1. */
export type OnFileProgress = (path: string, fraction: number) => void;

/** Lists the files in these directories, or in their subdirectory `version-2` if they have one. */
export async function findDataFiles(directories: readonly string[], onProgress?: OnFileProgress): Promise<FoundFiles> {
  const [snapshots, logs]: [DataFile[], DataFile[]] = [[], []];
  let [acceptedEpoch, fingerprint] = [0, ''];
  for (const directory of new Set(await Promise.all(directories.map(versionDirectory)))) {
    for (const name of (await readdir(directory)).sort()) {
      const path = join(directory, name);
      if (EPOCH_FILES.includes(name)) acceptedEpoch = Math.max(acceptedEpoch, await readEpoch(path));
      const match = FILE_NAME.exec(name);
      if (match === null) continue;
      const { size, mtimeMs } = await stat(path);
      fingerprint += `${path} ${size} ${mtimeMs}\n`;
      const value = BigInt(`0x${match[2] ?? match[3]}`);
      const zxid = { epoch: Number(value >> 32n), counter: Number(BigInt.asUintN(32, value)) };
      (match[1] === undefined ? logs : snapshots).push({ path, zxid, open: () => readChunks(path, size, onProgress) });
    }
  }
  // Of two snapshots with the same zxid the last is tried first, so it should be the readable one.
  snapshots.sort((a, b) => compareZxids(a.zxid, b.zxid) || Number(isSnappy(b.path)) - Number(isSnappy(a.path)));
  logs.sort((a, b) => compareZxids(a.zxid, b.zxid));
  return { snapshots, logs, acceptedEpoch, fingerprint };
}

async function versionDirectory(directory: string): Promise<string> {
  const names = await readdir(directory);
  return realpath(names.includes('version-2') ? join(directory, 'version-2') : directory);
}

async function readEpoch(path: string): Promise<number> {
  const text = (await readFile(path, 'utf8')).trim();
  return /^\d{1,10}$/.test(text) ? Number(text) : 0;
}

function isSnappy(path: string): boolean {
  return path.endsWith('.snappy');
}

async function* readChunks(path: string, size: number, onProgress?: OnFileProgress): AsyncGenerator<Uint8Array, void> {
  if (isSnappy(path)) {
    throw new ImportError(
      'CONFIGURATION',
      `${path} is compressed with Snappy, which zkl cannot read. Set snapshot.compression.method=gz in zoo.cfg, ` +
        'restart the ensemble, and use the files of its leader, which writes a new snapshot when it is elected',
    );
  }
  const file = createReadStream(path, { highWaterMark: CHUNK_BYTES });
  // `pipeline` passes an error of the file on to the stream that the loop reads.
  const content = path.endsWith('.gz')
    ? pipeline(file, createGunzip({ chunkSize: CHUNK_BYTES }), () => undefined)
    : file;
  try {
    for await (const chunk of content) {
      onProgress?.(path, Math.min(1, file.bytesRead / size));
      yield chunk as Buffer;
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw code?.startsWith('Z_') === true ? new FormatError(`cannot be decompressed: ${message}`) : error;
  } finally {
    onProgress?.(path, 1);
  }
}
