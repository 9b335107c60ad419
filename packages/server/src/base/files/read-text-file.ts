import { closeSync, openSync, readFileSync, readSync, statSync, type Stats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { pathHint } from '@zkl/wire/internal';
import { ServerError } from '../errors/server-error.ts';
import { decodeText } from './decode-text.ts';

/** Size limit of a file of options, certificates or keys, and of a policy. */
const FILE_BYTES_MAX = 1024 * 1024;

/** Converts the bytes of a file to text, or throws an error that says why it cannot. */
export type Decode = (bytes: Uint8Array) => string;

/**
 * Reads the text file `file`, which was configured by the option named `option`.
 *
 * @throws {@link ServerError} `CONFIGURATION`, naming the option, the file and the cause.
 */
export function readTextFileSync(option: string, file: string, decode: Decode = decodeText): string {
  try {
    checkFile(statSync(file));
    return decode(readFileSync(file));
  } catch (error) {
    throw unreadable(option, file, error);
  }
}

/**
 * Like `readTextFileSync`, but asynchronous, so that a slow disk does not block a running server.
 */
export async function readTextFile(option: string, file: string, decode: Decode = decodeText): Promise<string> {
  try {
    checkFile(await stat(file));
    return decode(await readFile(file));
  } catch (error) {
    throw unreadable(option, file, error);
  }
}

/**
 * Accepts only regular files of limited size. A pipe or device may never reach EOF, and cannot be
 * reloaded.
 */
function checkFile(stats: Stats): void {
  if (!stats.isFile()) throw new Error(stats.isDirectory() ? 'it is a directory' : 'it is not a regular file');
  checkSize(stats.size);
}

/**
 * Reads a file that is never reloaded, and may therefore be a pipe or a device. Their size is not
 * known beforehand, so reading stops at the limit.
 */
export function readTextOnce(file: string): string {
  checkSize(statSync(file).size);
  const bytes = Buffer.allocUnsafe(FILE_BYTES_MAX + 1);
  const descriptor = openSync(file, 'r');
  try {
    for (let size = 0; ;) {
      const count = readSync(descriptor, bytes, size, bytes.length - size, null);
      if (count === 0) return decodeText(bytes.subarray(0, size));
      size += count;
      checkSize(size);
    }
  } finally {
    closeSync(descriptor);
  }
}

function checkSize(bytes: number): void {
  if (bytes > FILE_BYTES_MAX) throw new Error(`it is larger than ${FILE_BYTES_MAX} bytes`);
}

function unreadable(option: string, file: string, cause: unknown): ServerError {
  const mistake = pathHint(file);
  if (mistake !== undefined) return new ServerError('CONFIGURATION', `${option} cannot be read: ${mistake}`);
  const message = Error.isError(cause) ? cause.message : String(cause);
  return new ServerError('CONFIGURATION', `${option}: ${file} cannot be read: ${message}`, { cause });
}
