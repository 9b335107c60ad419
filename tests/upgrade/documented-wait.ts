import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { PATIENCE_MS } from '../support/until.ts';

const PAGE = new URL('../../docs/operating/upgrade.md', import.meta.url);

/**
 * Runs the command with which the manual waits between two restarts. Rejects unless it exits with
 * 0.
 *
 * @param cliProgram - The path of this release's bundled `zkl`.
 */
export async function waitAsDocumented(cliProgram: string, endpoints: readonly string[]): Promise<void> {
  const [, words] = /`zkl (status --wait[^`]*)`/.exec(await readFile(PAGE, 'utf8')) ?? [];
  if (words === undefined) throw new Error('upgrade.md has no `zkl status --wait`');
  await promisify(execFile)(process.execPath, [cliProgram, ...words.split(/\s+/)], {
    env: { ZKL_ENDPOINTS: endpoints.join(',') },
    // The manual's timeout is as long as a whole test may take.
    timeout: PATIENCE_MS,
  });
}
