import { createReadStream } from 'node:fs';
import { invisibleBytesOf } from '../../base/decode-text.js';
import { UsageError } from '../../output/explain-error.js';
import { showNotes } from '../../transfer/report.js';
import type { OptionSpec } from '../../framework/command.js';
import type { Context } from '../../framework/context.js';

/** The `--from-file` option of commands that store data. */
export const fromFile: OptionSpec = {
  flags: '--from-file <file>',
  type: 'file',
  summary: 'read the data from a file, byte for byte; - is standard input',
};

/** Larger than any cluster's value limit. Reading stops here, to limit memory use. */
const DATA_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Returns the data for a write: the argument, or the unmodified content of `--from-file`. Returns
 * undefined if neither was given.
 *
 * @throws UsageError if both were given, or the file is too large.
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
  const data = Buffer.concat(chunks);
  const invisible = invisibleBytesOf(data).join(' and ');
  if (invisible !== '') showNotes(context.output, [`The data has ${invisible}, which --from-file does not remove.`]);
  return data;
}
