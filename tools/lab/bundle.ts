/** Bundles code that runs the consensus core, with the switches of the planted bugs in it. */
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { readFile } from 'node:fs/promises';
import { relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { plant } from '../planted/plant.mjs';

export const ROOT = fileURLToPath(new URL('../../', import.meta.url));

const plantedBugs: Plugin = {
  name: 'planted-bugs',
  setup(bundler) {
    bundler.onLoad({ filter: /consensus.src.*\.ts$/ }, async ({ path }) => {
      const contents = plant(relative(ROOT, path).replaceAll(sep, '/'), await readFile(path, 'utf8'));
      return contents === undefined ? undefined : { contents, loader: 'ts' };
    });
  },
};

/**
 * Replaces the core's assertions with empty methods. A planted bug or a student's wrong rule must
 * run until it does harm, because the lab and the course show and explain that harm.
 */
export const noAssertions: Plugin = {
  name: 'no-assertions',
  setup(bundler) {
    bundler.onLoad({ filter: /consensus.src.core.assertions\.ts$/ }, async ({ path }) => {
      const methods = (await readFile(path, 'utf8')).match(/^ {2}(?:on|check)\w+(?=\()/gm) ?? [];
      return { contents: `export class Assertions {${methods.map((name) => `${name}() {}`).join('')}}` };
    });
  },
};

/** @param entry - A script or a stylesheet, by its path from the root. */
export async function bundle(entry: string, options: BuildOptions = {}): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    bundle: true,
    minify: true,
    charset: 'utf8',
    conditions: ['@zkl/source'],
    // `@zkl/consensus/testing` exports test suites as well as stories. Leave the suites out.
    external: ['vitest', 'node:*'],
    logLevel: 'silent',
    ...options,
    plugins: [...(options.plugins ?? []), noAssertions, plantedBugs],
    write: false,
  });
  return outputFiles[0]!.text;
}
