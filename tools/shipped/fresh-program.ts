/** Replaces `@zkl/dev-tools/fresh-program`, which would bundle the sources of the packages. */
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PROGRAM_BUILD } from '@zkl/dev-tools/fresh-program';
import { build, type Plugin } from 'esbuild';
import { builtFile, ROOT, type Build } from './builds.ts';

const shipped = process.env['SHIPPED_BUILD'] as Build;

const builtPackages: Plugin = {
  name: 'built packages',
  setup: (hooks) =>
    hooks.onResolve({ filter: /^@zkl\// }, ({ path }) => {
      const file = builtFile(shipped, path);
      return file === undefined ? undefined : { path: pathToFileURL(file).href, external: true };
    }),
};

/** Compiles a test's program so that it imports the build under test, and returns its URL. */
export async function freshProgram(source: string): Promise<string> {
  const outfile = join(ROOT, 'node_modules/.cache/zkl', shipped, `${basename(source, '.ts')}.mjs`);
  await build({ ...PROGRAM_BUILD, entryPoints: [source], outfile, plugins: [builtPackages] });
  return pathToFileURL(outfile).href;
}
