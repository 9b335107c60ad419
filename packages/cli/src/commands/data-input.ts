import { createReadStream } from 'node:fs';
import { UsageError } from '../output/explain-error.js';
import type { OptionSpec } from './command.js';
import type { Context } from './context.js';

/** What commands take that store data. */
export const fromFile: OptionSpec = {
  flags: '--from-file <file>',
  summary: 'read the data from a file, byte for byte; - is standard input',
};

/** More than any cluster takes as one value: what is longer is not read to its end. */
const DATA_BYTES_MAX = 64 * 1024 * 1024;

/**
 * The data that a command is to store: the word on its line, or what stands in a file, as it is. undefined when there is neither.
 *
 * @throws UsageError when there are both, or too much.
 */
export async function readData(
  context: Context,
  word: string | undefined,
  { fromFile: file }: Readonly<Record<string, unknown>>,
): Promise<Uint8Array | string | undefined> {
  if (typeof file !== 'string') return word;
  if (word !== undefined)
    throw new UsageError('the data is given twice', 'Pass it either as an argument or with --from-file.');
  if (file === '-' && context.shell)
    throw new UsageError(
      'cannot read data from standard input, because the shell reads its commands there',
      'Specify a file, or run the command outside the shell.',
    );
  const { signal } = context;
  const input = file === '-' ? process.stdin : createReadStream(file);
  const onAbort = (): void => void input.destroy(signal.reason as Error);
  signal.addEventListener('abort', onAbort, { once: true });
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of input as AsyncIterable<Uint8Array>) {
      length += chunk.length;
      if (length > DATA_BYTES_MAX)
        throw new UsageError(`${file} is too large for a znode`, 'Split the data, or store a reference to it.');
      chunks.push(chunk);
    }
  } catch (error) {
    if (signal.aborted || error instanceof UsageError) throw error;
    throw new UsageError(
      `the data cannot be read: ${(error as Error).message}`,
      'Check the path and the permissions of the file.',
    );
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
  return Buffer.concat(chunks);
}
