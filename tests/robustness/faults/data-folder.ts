import { open, readdir, readFile, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';

/** A byte offset in a file. */
export interface FilePosition {
  readonly path: string;
  readonly offset: number;
}

/**
 * Searches a data directory's log segments for a marker, and returns its first offset in each.
 *
 * @param marker - A string that the test wrote, and that occurs nowhere else.
 */
export async function findInLog(dataFolder: string, marker: string): Promise<FilePosition[]> {
  const found: FilePosition[] = [];
  for (const path of await logFiles(dataFolder)) {
    const offset = (await readFile(path)).indexOf(marker);
    if (offset >= 0) found.push({ path, offset });
  }
  return found;
}

/** Flips one bit, as a failing disk does. */
export async function flipBit({ path, offset }: FilePosition): Promise<void> {
  const file = await open(path, 'r+');
  try {
    const byte = Buffer.alloc(1);
    await file.read(byte, 0, 1, offset);
    byte[0] = (byte[0] ?? 0) ^ 0b0001_0000;
    await file.write(byte, 0, 1, offset);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Returns the position just after the log's last non-zero byte. The rest is preallocated space. */
export async function endOfLog(dataFolder: string): Promise<FilePosition> {
  for (const path of (await logFiles(dataFolder)).toReversed()) {
    const bytes = await readFile(path);
    let end = bytes.length;
    while (end > 0 && bytes[end - 1] === 0) end -= 1;
    // Skip a preallocated segment, which contains only its header.
    if (end > SEGMENT_HEADER_BYTES_MAX) return { path, offset: end };
  }
  throw new Error(`${dataFolder} holds no log`);
}

/** A segment with data beyond this offset contains a write, and not only its header. */
const SEGMENT_HEADER_BYTES_MAX = 1_024;

/** Truncates a file at a position, like a crash in the middle of an append. */
export async function tearAt({ path, offset }: FilePosition): Promise<void> {
  await truncate(path, offset);
}

/** Deletes a server's data directory. */
export async function wipe(dataFolder: string): Promise<void> {
  await rm(dataFolder, { recursive: true });
}

/** Returns the paths of the log's segments, oldest first. */
async function logFiles(dataFolder: string): Promise<string[]> {
  const names = await readdir(dataFolder);
  return names
    .filter((name) => name.startsWith('log-'))
    .sort()
    .map((name) => join(dataFolder, name));
}
