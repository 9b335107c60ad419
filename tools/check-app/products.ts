import { execFileSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { libraryEntries, userName } from '../one-package/entries.js';
import { packAll, packOne, publicPackages, readManifest } from '../packages.js';

/** A form in which an application can install zkl, and the names that it then imports. */
export interface Product {
  readonly what: string;
  /** The dependency specifier of each package. */
  readonly places: Readonly<Record<string, string>>;
  /** Adapts the imports of a program that was written for the `@zkl/...` packages. */
  readonly rename: (text: string) => string;
  /** The entry points that can be imported without a third-party library. */
  readonly entries: (app: string) => readonly string[];
}

/** The separate `@zkl/...` packages. */
export async function allPackages(into: string): Promise<Product> {
  const packed = await packAll(into);
  const places = Object.fromEntries(packed.map(({ name, filename }) => [name, `file:${join(into, filename)}`]));
  return {
    what: 'the packages @zkl/...',
    places,
    rename: (text) => text,
    entries: (app) => Object.keys(places).flatMap((name) => entriesOf(app, name)),
  };
}

/** The import specifiers of an installed package's entry points that have types. */
function entriesOf(app: string, name: string): string[] {
  const { exports = {}, peerDependencies = {} } = readManifest(join(app, 'node_modules', name));
  if (Object.keys(peerDependencies).length > 0) return [];
  return Object.keys(exports)
    .filter((subpath) => !subpath.endsWith('.json') && !subpath.endsWith('*'))
    .map((subpath) => name + subpath.slice(1));
}

/** The all-in-one package `zkl`, as a tarball. */
export async function onePackage(into: string): Promise<Product> {
  const { filename } = await packOne(into);
  return oneFrom('the package zkl', `file:${join(into, filename)}`);
}

/** The all-in-one package `zkl`, which the package manager builds from the last commit. */
export function gitPackage(): Product {
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).trim();
  return oneFrom('the package zkl, by its git URL', `git+${pathToFileURL(resolve('.')).href}#${commit}`);
}

function oneFrom(what: string, place: string): Product {
  const entries = libraryEntries(publicPackages()).filter(({ peers }) => peers.length === 0);
  return {
    what,
    places: { zkl: place },
    rename: (text) => text.replaceAll('@zkl/client-sdk', 'zkl').replaceAll('@zkl/', 'zkl/'),
    entries: () => entries.map(({ name }) => userName(name)),
  };
}
