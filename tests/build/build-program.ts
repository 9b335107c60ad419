import { rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { Plugin } from 'esbuild';
import { build } from 'tsup';
import { makeBuildDirectory } from './reaper.ts';

/** A program bundled from the current sources. */
export interface ProgramBuild {
  /** The path of the bundled JavaScript file. */
  readonly program: string;
  remove(): Promise<void>;
}

/**
 * Bundles a program. Loading it from source costs each process about two seconds of CPU time, while
 * the build costs one second, once.
 *
 * @param packageName - The package that has the program.
 * @param name - The program's file in `src/bin`, without the extension.
 */
export async function buildProgram(packageName: string, name: string): Promise<ProgramBuild> {
  const require = createRequire(import.meta.url);
  const packageFolder = dirname(require.resolve(`${packageName}/package.json`));
  const outDir = await makeBuildDirectory(packageFolder, 'trial-');
  await buildFile(join(packageFolder, 'src', 'bin', `${name}.ts`), outDir);
  return { program: join(outDir, `${name}.js`), remove: () => rm(outDir, { recursive: true, force: true }) };
}

/** Bundles one file with all the zkl code that it imports. */
export async function buildFile(entry: string, outDir: string, esbuildPlugins: Plugin[] = []): Promise<void> {
  await build({
    entry: [entry],
    config: false,
    silent: true,
    format: ['esm'],
    target: 'node26',
    outDir,
    skipNodeModulesBundle: true,
    noExternal: [/^@zkl\//],
    // A process keeps the text of its modules, so inline maps would add to its measured memory.
    sourcemap: true,
    esbuildPlugins,
    esbuildOptions: (options) => {
      options.conditions = ['@zkl/source'];
    },
  });
}
