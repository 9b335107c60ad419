import { fstatSync } from 'node:fs';
import { finished } from 'node:stream/promises';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
import { UsageError } from '../output/explain-error.js';

/** How long an empty pipe may take to close, as that of cron does at once. */
const PIPE_WAIT_MS = 1_000;

/**
 * For a command that would store no data, although its standard input may have been meant as that.
 *
 * @throws UsageError unless the input is a terminal or empty.
 */
export async function refuseIgnoredInput(): Promise<void> {
  if (!(await mayHaveData())) return;
  throw new UsageError(
    'there is no data argument, and standard input is redirected',
    'To store the input, pass --from-file -. For a znode without data, add < /dev/null.',
  );
}

/**
 * Node.js cannot peek into a pipe. This takes all that the pipe has, because a loop or a shell that
 * shares it would run on with the rest of a line.
 */
async function mayHaveData(): Promise<boolean> {
  const stats = fstatSync(0);
  if (!stats.isFIFO() && !stats.isSocket()) return stats.isFile() && stats.size > 0;
  // The writer of a silent pipeline may only be slow. But `child_process` gives each child an idle
  // socket, or on Windows an idle pipe.
  const isPipeline = stats.isFIFO() && process.platform !== 'win32';
  let hasData = false;
  const input = process.stdin.on('data', () => (hasData = true));
  const isOpen = await Promise.race([
    finished(input, { writable: false }).then(
      () => false,
      () => false,
    ),
    // On a busy machine the timer can fire before the first read.
    delay(isPipeline ? PIPE_WAIT_MS : 1, undefined, { ref: false }).then(() => setImmediate(true)),
  ]);
  input.destroy();
  return hasData || (isPipeline && isOpen);
}
