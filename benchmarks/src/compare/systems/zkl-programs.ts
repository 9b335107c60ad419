import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildFile } from '../../../../tests/build/build-program.js';
import { makeBuildDirectory } from '../../../../tests/build/reaper.js';
import { ownPackages, ReleaseSource } from '../../../../tests/upgrade/release-source.js';
import type { Cleanup } from '../../locks/cleanup.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));

/** The paths of a bundled server, and of the load generator on the SDK of the same commit. */
export interface ZklPrograms {
  readonly server: string;
  readonly load: string;
}

/**
 * Every commit gets the same bundler settings, which affect a server's start, and the working
 * tree's generator.
 *
 * @param commit - Default: the working tree.
 */
export async function buildZklPrograms(cleanup: Cleanup, commit?: string): Promise<ZklPrograms> {
  const source = commit === undefined ? undefined : await ReleaseSource.of(commit);
  if (source) cleanup.defer(() => source.remove());
  const bundle = async (workspace: string, entry: string): Promise<string> => {
    const directory = await makeBuildDirectory(join(ROOT, workspace), 'compare-');
    cleanup.defer(() => rm(directory, { recursive: true, force: true }));
    await buildFile(entry, directory, source ? [ownPackages(source.folder)] : []);
    return join(directory, `${basename(entry, '.ts')}.js`);
  };
  return {
    server: await bundle('packages/server', join(source?.folder ?? ROOT, 'packages/server/src/bin/zkl-server.ts')),
    load: await bundle('benchmarks', join(ROOT, 'benchmarks/src/bin/sdk-load.ts')),
  };
}
