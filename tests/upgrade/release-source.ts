import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { makeBuildDirectory } from '../build/reaper.ts';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** An earlier release of zkl. */
export interface Release {
  readonly name: string;
  readonly commit: string;
}

/** The release from which operators upgrade one server at a time. */
export const PREVIOUS_RELEASE: Release = { name: '0.14', commit: '53d81eec' };

/** The releases before it. Only their stored data must keep working. */
export const OLD_RELEASES: readonly Release[] = [
  ...['1beb875a', '04a1b83', 'aa637197', 'b5b04ad5', 'eb124dd5', '85bf3789'],
  ...['3f0b3fee', 'a1207e13', 'cc16e62d', '3f5d72fd', 'eb67f8f6', '88cd2b81', '0c3991e2'],
].map((commit, at) => ({ name: `0.${at + 1}`, commit }));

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
      target: 'node26',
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
