import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

/** The part of semver that this file uses. The package has no types. */
interface Semver {
  readonly minVersion: (range: string) => { readonly version: string } | null;
  readonly satisfies: (version: string, range: string) => boolean;
}

const { minVersion, satisfies } = createRequire(import.meta.url)('semver') as Semver;

/** The fields of a package.json that this check reads. */
interface Manifest {
  readonly name?: string;
  readonly version?: string;
  readonly engines?: { readonly node?: string };
  readonly dependencies?: Readonly<Record<string, string>>;
}

/**
 * Checks that every installed dependency supports the oldest Node.js that zkl supports. A user's
 * npm resolves our version ranges anew, so it may pick versions that are not in our lock file. Yarn
 * refuses to install an incompatible package, and npm only warns. The libraries that our adapters
 * wrap are not checked, because users choose those themselves.
 */
export function checkEngines(app: string): void {
  const manifests = manifestsIn(join(app, 'node_modules'));
  const ours = manifests.find(({ name }) => name === '@zkl/server' || name === 'zkl')?.engines?.node ?? '';
  const oldest = minVersion(ours)?.version;
  if (oldest === undefined) throw new Error(`zkl has the engines "${ours}"`);
  const needed = neededBy(manifests);
  const strict = manifests.filter(
    ({ name = '', engines }) => needed.has(name) && !satisfies(oldest, engines?.node ?? '*'),
  );
  if (strict.length === 0) return;
  const names = strict.map(({ name, version, engines }) => `${name}@${version} wants Node.js ${engines?.node}`);
  throw new Error(`Node.js ${oldest} is not enough:\n${names.join('\n')}`);
}

/** The names of our packages, and of all that they depend on. */
function neededBy(manifests: readonly Manifest[]): ReadonlySet<string> {
  const names = manifests.flatMap(({ name = '' }) => (/^(?:@zkl\/.+|zkl)$/.test(name) ? [name] : []));
  const needed = new Set(names);
  // The loop also visits the names that it adds.
  for (const next of needed) {
    for (const { name, dependencies = {} } of manifests) {
      if (name === next) for (const dependency of Object.keys(dependencies)) needed.add(dependency);
    }
  }
  return needed;
}

/** The manifests of all packages installed below a directory, at any depth. */
function manifestsIn(modules: string): Manifest[] {
  const folders = readdirSync(modules, { recursive: true, withFileTypes: true }).filter(
    (entry) => entry.name === 'package.json' && /node_modules\/(?:@[^/]+\/)?[^/]+$/.test(entry.parentPath),
  );
  return folders.map((entry) => JSON.parse(readFileSync(join(entry.parentPath, entry.name), 'utf8')) as Manifest);
}
