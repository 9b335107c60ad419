import { setupProblem } from '@zkl/client-sdk/internal';
import { TestClusterError } from './errors.ts';

/** Rejects an argument that would be dropped: see {@link setupProblem}. */
export function checkSetupArguments(usage: string, options: unknown, extra: unknown): void {
  const problem = setupProblem(usage, options, extra);
  if (problem !== undefined) throw new TestClusterError('BAD_ARGUMENTS', problem);
}
