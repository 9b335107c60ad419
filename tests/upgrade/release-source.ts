import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { makeBuildDirectory } from '../build/reaper.js';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** A release of the past. */
export interface Release {
  readonly name: string;
  readonly commit: string;
}

export const RELEASE_0_1: Release = { name: '0.1', commit: '1beb875a0e754db9c9321ce2b1a4f1597ecba5cc' };
export const RELEASE_0_2: Release = { name: '0.2', commit: '04a1b83' };
export const RELEASE_0_3: Release = { name: '0.3', commit: 'aa637197' };

/** The release from which operators upgrade. The rolling upgrade that gates a merge starts here. */
export const PREVIOUS_RELEASE = RELEASE_0_3;

/** Whether git has a commit: a shallow clone does not have those of the past. */
export function isInHistory(commit: string): boolean {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root, stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** The source of a commit in a folder of its own, from which its programs are built. */
export class ReleaseSource {
  readonly folder: string;
  readonly #built: string[] = [];

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** Takes it out of git. It lies where it finds what the repository has installed. */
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
   * Makes one file of a program of that release.
   *
   * @param packageFolder - A folder in `packages`, by whose dependencies the program runs.
   * @param entry - The program's file, from the root of the release.
   */
  program(packageFolder: string, entry: string): Promise<string> {
    return this.#build(packageFolder, { entryPoints: [join(this.folder, entry)] });
  }

  /** Makes one module that exports all that these entries of packages do. */
  module(packageFolder: string, entries: readonly string[]): Promise<string> {
    const contents = entries.map((entry) => `export * from '${entry}';`).join('\n');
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

  /** Puts the program that records a release into it, with what it needs of today's code. */
  async addRecorder(): Promise<string> {
    const recorder = 'tests/upgrade/record';
    for (const path of [recorder, 'packages/server/src/peer/test-frame-meaning.ts']) {
      await cp(join(root, path), join(this.folder, path), { recursive: true });
    }
    return `${recorder}/main.ts`;
  }

  async remove(): Promise<void> {
    for (const folder of [this.folder, ...this.#built]) await rm(folder, { recursive: true, force: true });
  }
}

/** Finds the packages of zkl in the release's source; without this they would be those of today. */
function ownPackages(folder: string): Plugin {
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

/** The source file behind an entry of a package. */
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
