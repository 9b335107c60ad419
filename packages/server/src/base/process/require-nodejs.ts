import { ServerError } from '../errors/server-error.ts';
import { nodeVersionProblem } from './nodejs-version.ts';

/** What a server uses outside its own memory. */
export interface Uses {
  readonly disk: boolean;
  readonly network: boolean;
}

/**
 * Refuses an old Node.js, and runtimes that only imitate Node.js. Under Deno a server acknowledges
 * writes that it cannot read back from its disk, and under Bun its port crashes the process.
 *
 * @throws ServerError CONFIGURATION
 */
export function requireNode({ disk, network }: Uses): void {
  const problem = nodeVersionProblem();
  if (problem !== undefined) throw new ServerError('CONFIGURATION', problem);
  const { bun, deno } = process.versions;
  const refused = bun !== undefined && (disk || network) ? `Bun ${bun}` : deno !== undefined && disk && `Deno ${deno}`;
  if (refused === false) return;
  throw new ServerError(
    'CONFIGURATION',
    `a zkl server needs Node.js, but this is ${refused}. No data was changed. Run zkl-server with Node.js, and connect with createClient`,
  );
}
