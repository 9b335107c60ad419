/** The packages of this repository that are published, and how they are packed. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';

const execute = promisify(execFile);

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
export function publicPackages(): ReadonlyMap<string, Manifest> {
  const all = readdirSync('packages').map((folder): [string, Manifest] => [folder, readManifest(`packages/${folder}`)]);
  return new Map(all.filter(([, manifest]) => manifest.private !== true));
}

/** Packs every public package as `npm publish` would. Needs a build. */
export function packAll(into: string): Promise<readonly Packed[]> {
  const selected = [...publicPackages().keys()].flatMap((folder) => ['--workspace', `packages/${folder}`]);
  return pack(into, ['--ignore-scripts', ...selected]);
}

/** Builds and packs the all-in-one package `zkl`. Needs no earlier build. */
export async function packOne(into: string): Promise<Packed> {
  const [packed] = await pack(into, []);
  if (packed === undefined) throw new Error('npm packed nothing');
  return packed;
}

async function pack(into: string, options: readonly string[]): Promise<readonly Packed[]> {
  const args = ['pack', '--json', '--loglevel=error', '--pack-destination', into, ...options];
  const { stdout } = await execute('npm', args, { maxBuffer: 64 * 1024 * 1024 });
  return JSON.parse(stdout) as Packed[];
}
