import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';

/**
 * Global setup of the tests that start processes. Bundles `zkl-server` and `zkl` with their
 * dependencies, because a bundle starts several times faster than the sources do.
 */
export async function setup(): Promise<void> {
  const [server, cli] = await Promise.all([
    freshProgram('packages/server/src/bin/zkl-server.ts'),
    freshProgram('packages/cli/src/bin/zkl.ts'),
  ]);
  // Vitest's workers inherit these environment variables.
  process.env['ZKL_SERVER_PROGRAM'] = fileURLToPath(server);
  process.env['CLI_PROGRAM_UNDER_TEST'] = fileURLToPath(cli);
}
