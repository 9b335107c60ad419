import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { makeBuildDirectory } from '../build/reaper.js';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** An earlier release of zkl. */
export interface Release {
  readonly name: string;
  readonly commit: string;
}

export const RELEASE_0_1: Release = { name: '0.1', commit: '1beb875a0e754db9c9321ce2b1a4f1597ecba5cc' };
export const RELEASE_0_2: Release = { name: '0.2', commit: '04a1b83' };
export const RELEASE_0_3: Release = { name: '0.3', commit: 'aa637197' };
export const RELEASE_0_4: Release = { name: '0.4', commit: 'b5b04ad5' };
export const RELEASE_0_5: Release = { name: '0.5', commit: 'eb124dd5' };
export const RELEASE_0_6: Release = { name: '0.6', commit: '85bf3789' };
export const RELEASE_0_7: Release = { name: '0.7', commit: '3f0b3fee' };
export const RELEASE_0_8: Release = { name: '0.8', commit: 'a1207e13' };
export const RELEASE_0_9: Release = { name: '0.9', commit: 'cc16e62d' };
export const RELEASE_0_10: Release = { name: '0.10', commit: '3f5d72fd' };
export const RELEASE_0_11: Release = { name: '0.11', commit: 'eb67f8f6' };
export const RELEASE_0_12: Release = { name: '0.12', commit: '88cd2b81' };

/**
 * The release from which operators upgrade. The rolling upgrade that gates a merge starts here.
 *
 * @alias
 */
export const PREVIOUS_RELEASE = RELEASE_0_12;

/** Whether the repository has a commit. A shallow clone lacks old ones. */
export function isInHistory(commit: string): boolean {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root, stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** The source of one commit in its own directory, from which that release's programs are built. */
export class ReleaseSource {
  readonly folder: string;
  readonly #built: string[] = [];

  private constructor(folder: string) {
    this.folder = folder;
  }

  /**
   * Extracts a commit from git, into a directory from which the repository's dependencies resolve.
   */
  static async of(commit: string): Promise<ReleaseSource> {
    const folder = await makeBuildDirectory(root, 'release-');
    const archive = execFileSync('git', ['archive', commit, 'package.json', 'packages'], {
      cwd: root,
      maxBuffer: 256 * 1024 * 1024,
    });
    execFileSync('tar', ['-x', '-C', folder], { input: archive });
    return new ReleaseSource(folder);
  }

  /**
   * Bundles one of the release's programs into a single file.
   *
   * @param packageFolder - The directory in `packages` whose dependencies the program uses.
   * @param entry - The program's source file, relative to the root of the release.
   */
  program(packageFolder: string, entry: string): Promise<string> {
    return this.#build(packageFolder, { entryPoints: [join(this.folder, entry)] });
  }

  /** Bundles a module that re-exports everything from these package entry points. */
  module(
    packageFolder: string,
    entries: readonly string[],
    named: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const contents = [
      ...entries.map((entry) => `export * from '${entry}';`),
      // A name that several entries export is left out, unless its entry is given here.
      ...Object.entries(named).map(([name, entry]) => `export { ${name} } from '${entry}';`),
    ].join('\n');
    return this.#build(packageFolder, { stdin: { contents, resolveDir: this.folder } });
  }

  async #build(packageFolder: string, entry: BuildOptions): Promise<string> {
    const out = await makeBuildDirectory(join(root, 'packages', packageFolder), 'release-');
    this.#built.push(out);
    const outfile = join(out, 'program.mjs');
    await build({
      ...entry,
      outfile,
      bundle: true,
      platform: 'node',
      format: 'esm',
      target: 'node20',
      sourcemap: 'inline',
      logLevel: 'error',
      plugins: [ownPackages(this.folder)],
    });
    return outfile;
  }

  /**
   * Copies today's recorder and its helpers into the release's source, and returns its entry file.
   */
  async addRecorder(): Promise<string> {
    const recorder = 'tests/upgrade/record';
    const support = ['tests/support/ports.ts', 'packages/dev-tools'];
    for (const path of [recorder, ...support, 'packages/server/src/testing/test-frame-meaning.ts']) {
      await cp(join(root, path), join(this.folder, path), { recursive: true });
    }
    return `${recorder}/main.ts`;
  }

  async remove(): Promise<void> {
    for (const folder of [this.folder, ...this.#built]) await rm(folder, { recursive: true, force: true });
  }
}

/** An esbuild plugin that resolves `@zkl/*` to the release's source instead of today's. */
export function ownPackages(folder: string): Plugin {
  return {
    name: 'packages of a release',
    setup(building) {
      building.onResolve({ filter: /^[^./]/ }, async ({ path, kind }) => {
        if (kind === 'entry-point') return undefined;
        const [, name, subpath] = /^@zkl\/([^/]+)(\/.+)?$/.exec(path) ?? [];
        if (name === undefined) return { path, external: true };
        return { path: await sourceOf(join(folder, 'packages', name), subpath ?? '') };
      });
    },
  };
}

/** Returns the source file of a package's entry point. */
async function sourceOf(packageFolder: string, subpath: string): Promise<string> {
  const manifest = JSON.parse(await readFile(join(packageFolder, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, string | { readonly '@zkl/source'?: string }>>;
  };
  const entry = manifest.exports[`.${subpath}`];
  const file = typeof entry === 'string' ? entry : entry?.['@zkl/source'];
  const path = file === undefined ? undefined : join(packageFolder, file);
  if (path === undefined || !existsSync(path)) throw new Error(`${packageFolder} has no source for ".${subpath}"`);
  return path;
}
