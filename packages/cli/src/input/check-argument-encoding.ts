import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { UsageError } from '../output/explain-error.ts';

/** On Linux, this file has the raw bytes of the process's arguments. */
const OWN_COMMAND_LINE = '/proc/self/cmdline';

/**
 * Rejects arguments that are not valid UTF-8. Node.js replaces invalid bytes with U+FFFD, so a
 * write would silently store different data than the user passed.
 *
 * @throws UsageError
 */
export async function checkArguments(words: readonly string[]): Promise<void> {
  if (!words.some((word) => word.includes('\ufffd'))) return;
  const bytes = await readFile(OWN_COMMAND_LINE).catch(() => undefined);
  if (!bytes || isUtf8(bytes)) return;
  throw new UsageError(
    'an argument is not valid UTF-8: the terminal or script probably uses a legacy encoding',
    'Switch to UTF-8. To store arbitrary bytes, use `set` or `create` with --from-file.',
  );
}
