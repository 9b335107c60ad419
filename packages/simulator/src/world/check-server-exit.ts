import type { SimulatedDisk } from '../shared/simulated-disk.ts';
import { Violation } from '../shared/violation.ts';
import { isFormatUnknown, PRESENT_RELEASE } from './simulated-releases.ts';
import type { WorldServerContext } from './server-context.ts';
import type { Misconfiguration } from './common-server-options.ts';

const EXPECTED_OF_A_BAD_DISK = new Set(['DISK', 'DISK_FULL', 'DAMAGE']);
/** A join is refused while the cluster waits before it raises its feature level. */
const LEVEL_TOO_LOW = /^cannot join the cluster: .* feature level 3/;

interface ExitedServer {
  readonly id: number;
  readonly context: Pick<WorldServerContext<never>, 'count' | 'fail'>;
  readonly disk: SimulatedDisk;
  readonly operatorError: Misconfiguration | undefined;
  readonly release: number;
  installed: number;
}

/** A server may exit only because of a disk fault or an operator error. Anything else is a bug. */
export function checkExit(server: ExitedServer, error: Error): void {
  const { context, disk, operatorError, release } = server;
  const code = 'code' in error ? String(error.code) : '';
  const isDiskBad = disk.errorsGiven > 0 || disk.isFull;
  if (error instanceof Violation) context.fail(error);
  else if (release < PRESENT_RELEASE && isFormatUnknown(error)) {
    context.count('return refused');
    server.installed = release + 1;
  } else if (operatorError !== undefined && code === 'CONFIGURATION') context.count(`noticed: ${operatorError.what}`);
  else if (code === 'CONFIGURATION' && LEVEL_TOO_LOW.test(error.message)) context.count('join refused');
  else if (EXPECTED_OF_A_BAD_DISK.has(code) && isDiskBad) context.count(`ended: ${code}`);
  else {
    const { cause } = error;
    const why = cause instanceof Error ? ` because of ${cause.stack ?? cause.message}` : '';
    context.fail(
      new Violation('no-unexplained-end', `server ${server.id} ended: ${error.stack ?? error.message}${why}`),
    );
  }
}
