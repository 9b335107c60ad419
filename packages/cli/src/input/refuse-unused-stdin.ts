import { fstatSync } from 'node:fs';
import { UsageError } from '../output/explain-error.js';

/**
 * For a command that would store no data, although its standard input may have been meant as that.
 * It reads nothing, and so cannot tell whether a pipe is empty: a loop or a shell that shares the
 * pipe would lose its next lines, and could run the first half of one.
 *
 * @throws UsageError if the input is a pipeline, or a file that is not empty.
 */
export function refuseIgnoredInput(): void {
  const input = fstatSync(0);
  // `child_process` gives each child an idle socket, or on Windows an idle pipe.
  const isPipeline = input.isFIFO() && process.platform !== 'win32';
  if (!isPipeline && !(input.isFile() && input.size > 0)) return;
  throw new UsageError(
    'there is no data argument, and standard input is redirected',
    'To store the input, pass --from-file -. For a znode without data, add < /dev/null.',
  );
}
