/** The packages of this repository that are published, and how they are packed. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { runProgram, runProgramSync } from './run-program.ts';

/** The fields of a package.json that the tools read. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly private?: boolean;
  readonly exports?: Readonly<Record<string, unknown>>;
  readonly bin?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

/** A package's tarball. */
export interface Packed {
  readonly name: string;
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(`${folder}/package.json`, 'utf8')) as Manifest;
}

/** Every published package, by its directory name in `packages`. */
export function publicPackages(root = '.'): ReadonlyMap<string, Manifest> {
  const all = readdirSync(`${root}/packages`).map((folder): [string, Manifest] => [
    folder,
    readManifest(`${root}/packages/${folder}`),
  ]);
  return new Map(all.filter(([, manifest]) => manifest.private !== true));
}

export function publicNames(): string[] {
  return [...publicPackages().values()].map(({ name }) => name);
}

/** The peer dependencies of a package that are not zkl's own. */
export function thirdPartyPeers({ peerDependencies = {} }: Manifest): string[] {
  return Object.keys(peerDependencies).filter((name) => !name.startsWith('@zkl/'));
}

/** The import specifiers of a package's entry points, except JSON and proto files. */
export function entriesOf({ name, exports = {} }: Manifest): string[] {
  return Object.keys(exports)
    .filter((subpath) => !subpath.endsWith('.json') && !subpath.endsWith('*'))
    .map((subpath) => name + subpath.slice(1));
}

/** Packs packages as `npm publish` would, by default all public ones. Needs a build. */
export function packAll(into: string, names: readonly string[] = publicNames()): Promise<readonly Packed[]> {
  return pack(into, ['--ignore-scripts', ...names.flatMap((name) => ['--workspace', name])]);
}

/** Maps package names to their tarballs, as the overrides of Yarn and pnpm expect. */
export function locationsOf(packed: readonly Packed[], directory: string): Record<string, string> {
  return Object.fromEntries(packed.map(({ name, filename }) => [name, `file:${directory}/${filename}`]));
}

/** Builds and packs the single package `zkl`. Needs no earlier build. */
export async function packOne(into: string): Promise<Packed> {
  const [packed] = await pack(into, []);
  if (packed === undefined) throw new Error('npm packed nothing');
  return packed;
}

/** Extracts a package's tarball into a directory, which is created if it is missing. */
export function unpack(tarball: string, into: string): void {
  mkdirSync(into, { recursive: true });
  // No paths in the arguments: GNU tar, which Git for Windows installs, takes `C:` for a host name.
  runProgramSync('tar', ['-xzf', '-', '--strip-components=1'], { cwd: into, input: readFileSync(tarball) });
}

async function pack(into: string, options: readonly string[]): Promise<readonly Packed[]> {
  const args = ['pack', '--json', '--loglevel=error', '--pack-destination', into, ...options];
  // npm 12 prints an object by package name, and earlier versions an array.
  return Object.values(JSON.parse(await runProgram('npm', args)) as Record<string, Packed>);
}
