import { equal, ifError, match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { build } from 'esbuild';
import type { Project } from './scratch-project.ts';

/** The second run needs the data directory that the first one's child had locked. */
export function tryChild(project: Project): void {
  for (const how of ['import', 'require']) equal(outputOf(project, 'child.cjs', how), 'written');
}

/** A bundle in either format runs a server in its process, and explains why it has no child. */
export async function tryBundles(project: Project): Promise<void> {
  const bundle = async (source: string, format: 'esm' | 'cjs'): Promise<string> => {
    const outfile = format === 'esm' ? 'bundle/app.mjs' : 'bundle/app.cjs';
    await build({
      absWorkingDir: project.directory,
      entryPoints: [source],
      outfile,
      format,
      bundle: true,
      platform: 'node',
    });
    return outfile;
  };
  await project.run(process.execPath, await bundle('embed.js', 'esm'));
  await project.run(process.execPath, await bundle('embed.cjs', 'cjs'));
  for (const format of ['esm', 'cjs'] as const)
    match(outputOf(project, await bundle('child.cjs', format), 'import'), /mark @zkl.* as external/);
}

/** An orphan would keep standard output open, and so cause a timeout. */
function outputOf({ directory }: Project, ...args: readonly string[]): string {
  const { stdout, stderr, error } = spawnSync(process.execPath, args, {
    cwd: directory,
    encoding: 'utf8',
    timeout: 120_000,
  });
  ifError(error);
  return stdout + stderr;
}
