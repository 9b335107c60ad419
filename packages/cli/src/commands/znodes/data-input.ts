import { createReadStream, fstatSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import { VALUE_BYTES_LIMIT_MAX } from '@zkl/client-sdk/internal/tools';
import { invisibleBytesOf } from '../../base/decode-text.ts';
import { UsageError } from '../../output/explain-error.ts';
import { hasSyntax, loadSyntaxCheck } from '../../transfer/check-value-syntax.ts';
import { refused } from '../../transfer/errors.ts';
import { showNotes } from '../../transfer/print-progress.ts';
import type { OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { callOptions, type Context } from '../../framework/context.ts';

/** The `--from-file` option of commands that store data. */
export const fromFile = {
  flags: '--from-file <file>',
  type: 'file',
  summary: 'read the data from a file, byte for byte; - is standard input',
} as const satisfies OptionSpec;

/**
 * Returns the data for a write: the argument, or the unmodified content of `--from-file`. Returns
 * undefined if neither was given.
 *
 * @throws UsageError if both were given, or the file is too large, or a dash stands for a pipe.
 * @throws CommandError `VALUE_TOO_LARGE`
 */
export async function readData(
  context: Context,
  path: string,
  word: string | undefined,
  { fromFile: file }: OptionValues<[typeof fromFile]>,
): Promise<Uint8Array | string | undefined> {
  if (typeof file === 'string' && word !== undefined)
    throw new UsageError('the data is given twice', 'Pass it either as an argument or with --from-file.');
  if (word === '-' && !context.shell) checkDash(context);
  const data = typeof file === 'string' ? await readFile(context, file) : word;
  const name = [path, file].filter((each) => typeof each === 'string').find(hasSyntax);
  if (data !== undefined && name !== undefined) await checkSyntax(context, name, data);
  return data;
}

/** The size comes first, because parsing YAML takes seconds and 50 MB of memory for each MB. */
async function checkSyntax(context: Context, name: string, data: Uint8Array | string): Promise<void> {
  const client = await context.connection.client();
  const { valueBytesMax } = await client.cluster.limits(callOptions(context));
  const bytes = Buffer.byteLength(data);
  if (bytes > valueBytesMax) {
    const what = `the value has ${bytes} bytes, and the cluster's limit is ${valueBytesMax}`;
    throw refused('VALUE_TOO_LARGE', what, 'Split the data, or see `limits`.');
  }
  const problem = (await loadSyntaxCheck())(name, data);
  if (problem !== undefined) showNotes(context.output, [`${problem}.`]);
}

/**
 * Many programs read standard input for a dash, so a dash beside a pipe is almost never the data.
 */
function checkDash({ output }: Context): void {
  const input = fstatSync(0);
  const hint = 'To read the data from standard input, pass --from-file -.';
  if (input.isCharacterDevice()) return showNotes(output, [`The data is a dash. ${hint}`]);
  throw new UsageError('the data is a dash, and standard input is redirected', `${hint} To store a dash, pipe it in.`);
}

async function readFile(context: Context, file: string): Promise<Uint8Array> {
  if (file === '-' && context.shell)
    throw new UsageError(
      'cannot read data from standard input, because the shell reads its commands there',
      'Specify a file, or run the command outside the shell.',
    );
  const { signal } = context;
  const input = addAbortSignal(signal, file === '-' ? process.stdin : createReadStream(file));
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of input as AsyncIterable<Uint8Array>) {
      length += chunk.length;
      if (length > VALUE_BYTES_LIMIT_MAX)
        throw new UsageError(`${file} is too large for a znode`, 'Split the data, or store a reference to it.');
      chunks.push(chunk);
    }
  } catch (error) {
    if (signal.aborted || error instanceof UsageError) throw error;
    throw new UsageError(
      `the data cannot be read: ${(error as Error).message}`,
      'Check the path and the permissions of the file.',
    );
  }
  const data = Buffer.concat(chunks);
  const invisible = invisibleBytesOf(data).join(' and ');
  if (invisible !== '') showNotes(context.output, [`The data has ${invisible}, which --from-file does not remove.`]);
  return data;
}
