import type { StdioOptions } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unpack } from '../packages.js';
import { runProgramSync } from '../run-program.js';

/**
 * Publishes the `@zkl/...` packages, and the two packages that `npx zkl` and `npx zkl-server`
 * download in a project that lacks these commands. Needs a build.
 *
 * @param single - The tarball of the single package `zkl`.
 * @param options - Options for each `npm publish`.
 */
export function publishAll(single: string, options: readonly string[], stdio: StdioOptions): void {
  const unpacked = mkdtempSync(join(tmpdir(), 'zkl-publish-'));
  try {
    unpack(single, unpacked);
    // The root's package.json must be private in the repository, or Yarn 1 rejects its workspaces.
    const repositoryOnly = ['private', 'workspaces', 'scripts', 'devDependencies', 'overrides', 'allowScripts'];
    runProgramSync('npm', ['pkg', 'delete', ...repositoryOnly], { cwd: unpacked, stdio });
    for (const target of ['--workspaces', './tools/release/zkl-server', unpacked])
      runProgramSync('npm', ['publish', target, ...options], { stdio });
  } finally {
    rmSync(unpacked, { recursive: true, force: true });
  }
}
