import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildFile } from '../../../../tests/build/build-program.ts';
import { makeBuildDirectory } from '../../../../tests/build/reaper.ts';
import { ownPackages, ReleaseSource } from '../../../../tests/upgrade/release-source.ts';
import type { Cleanup } from '../../cleanup.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));

/** The paths of a bundled server, and of the load generator on the SDK of the same commit. */
export interface ZklPrograms {
  readonly server: string;
  readonly load: string;
}

/** Bundles an entry file of a workspace, and returns the path of the bundle. */
type Bundler = (workspace: string, entry: string) => Promise<string>;

/**
 * Every commit gets the same bundler settings, which affect a server's start, and the working
 * tree's benchmarks.
 *
 * @param commit - Default: the working tree.
 */
export async function bundlerOf(cleanup: Cleanup, commit?: string): Promise<Bundler> {
  const source = commit === undefined ? undefined : await ReleaseSource.of(commit);
  if (source) cleanup.defer(() => source.remove());
  return async (workspace, entry) => {
    const directory = await makeBuildDirectory(join(ROOT, workspace), 'compare-');
    cleanup.defer(() => rm(directory, { recursive: true, force: true }));
    const tree = source && workspace !== 'benchmarks' ? source.folder : ROOT;
    await buildFile(join(tree, workspace, entry), directory, source ? [ownPackages(source.folder)] : []);
    return join(directory, `${basename(entry, '.ts')}.js`);
  };
}

/** @param commit - Default: the working tree. */
export async function buildZklPrograms(cleanup: Cleanup, commit?: string): Promise<ZklPrograms> {
  const bundle = await bundlerOf(cleanup, commit);
  return {
    server: await bundle('packages/server', 'src/bin/zkl-server.ts'),
    load: await bundle('benchmarks', 'src/bin/sdk-load.ts'),
  };
}
