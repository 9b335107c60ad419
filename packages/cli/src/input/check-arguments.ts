import { readFile } from 'node:fs/promises';
import { UsageError } from '../output/explain-error.js';
import { decoderOf } from './decode-text.js';

/** Where Linux keeps what a program was started with. */
const OWN_COMMAND_LINE = '/proc/self/cmdline';

/**
 * Node.js takes arguments for UTF-8, and puts a mark in place of what is none: another value would
 * be stored than the one that was given.
 *
 * @throws UsageError
 */
export async function checkArguments(words: readonly string[]): Promise<void> {
  if (!words.some((word) => word.includes('\ufffd'))) return;
  const bytes = await readFile(OWN_COMMAND_LINE).catch(() => undefined);
  if (!bytes) return;
  try {
    decoderOf('utf-8').decode(bytes);
  } catch {
    throw new UsageError(
      'an argument is not valid UTF-8: the terminal or script probably uses a legacy encoding',
      'Switch to UTF-8. To store arbitrary bytes, use `set` or `create` with --from-file.',
    );
  }
}
