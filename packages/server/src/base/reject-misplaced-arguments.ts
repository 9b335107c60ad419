import { misplacedArgument } from '@zkl/wire/internal';
import { ServerError } from './errors/server-error.ts';

/** Rejects an argument that would be dropped: see {@link misplacedArgument}. */
export function checkSetupArguments(usage: string, options: unknown, extra: unknown): void {
  const problem = misplacedArgument(usage, options, extra, true);
  if (problem !== undefined) throw new ServerError('CONFIGURATION', problem);
}
