import { readFileSync, statSync, type Stats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { ServerError } from './server-error.js';
import { decodeText } from './decode-text.js';

/** Certificates, keys and policies are much smaller. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;

/**
 * The text of the file that an option names.
 *
 * @throws {@link ServerError} `CONFIGURATION`, with option, file and cause.
 */
export function readTextFileSync(option: string, file: string): string {
  try {
    checkFile(statSync(file));
    return decodeText(readFileSync(file));
  } catch (error) {
    throw unreadable(option, file, error);
  }
}

/** As `readTextFileSync`, for a running server: a slow disk must not hold up its event loop. */
export async function readTextFile(option: string, file: string): Promise<string> {
  try {
    checkFile(await stat(file));
    return decodeText(await readFile(file));
  } catch (error) {
    throw unreadable(option, file, error);
  }
}

/** A pipe or a device may never end, and cannot be read a second time. */
function checkFile(stats: Stats): void {
  if (!stats.isFile()) throw new Error(stats.isDirectory() ? 'it is a folder' : 'it is no regular file');
  if (stats.size > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`);
}

function unreadable(option: string, file: string, cause: unknown): ServerError {
  const message = cause instanceof Error ? cause.message : String(cause);
  return new ServerError('CONFIGURATION', `${option}: ${file} cannot be read: ${message}`, { cause });
}
