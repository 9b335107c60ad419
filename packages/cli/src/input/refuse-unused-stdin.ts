import { fstatSync } from 'node:fs';
import { finished } from 'node:stream/promises';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
import { UsageError } from '../output/explain-error.ts';

/** How long data may take to appear. Windows reads a pipe in another thread. */
const FIRST_READ_MS = 50;
/** How long a refused input is read on, so that a shell that shares it finds no half of a line. */
const DISCARD_MS = 1_000;

/**
 * For a command that would store no data, although its standard input may have been meant as that.
 *
 * @throws UsageError if the input has data, or is a pipe that stays open.
 */
export async function refuseIgnoredInput(): Promise<void> {
  if (!(await mayHaveData())) return;
  throw new UsageError(
    'there is no data argument, and standard input is redirected',
    'To store the input, pass --from-file -. For a znode without data, add < /dev/null.',
  );
}

async function mayHaveData(): Promise<boolean> {
  const stats = fstatSync(0);
  // A pipe is never read, because a loop or a shell that shares it would lose its next lines.
  if (stats.isFIFO() && process.platform !== 'win32')
    return !(await import('./poll-input-pipe.ts')).isInputPipeDrained();
  if (stats.isFile()) return stats.size > 0;
  // By exclusion, because on Windows `isFIFO` and `isSocket` are false for a pipe.
  if (stats.isCharacterDevice()) return false;
  // `child_process` gives each child a socket, or on Windows a pipe, which is usually idle.
  let hasData = false;
  const input = process.stdin.on('data', () => (hasData = true));
  // On a busy machine the timer can fire before the first read.
  await delay(FIRST_READ_MS).then(() => setImmediate());
  if (hasData) {
    const ended = finished(input, { writable: false }).catch(() => {});
    await Promise.race([ended, delay(DISCARD_MS, undefined, { ref: false })]);
  }
  input.destroy();
  return hasData;
}
