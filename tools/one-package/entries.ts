import type { Manifest } from '../packages.js';

/** A file that users import, or a command. */
export interface Entry {
  /** As one imports it from `zkl`: `server`, `recipes/lock`; `index` is `zkl` itself. */
  readonly name: string;
  /** Its TypeScript file, from the root of the repository. */
  readonly source: string;
  /** The libraries of others for which it is. A user has them, or leaves it alone. */
  readonly peers: readonly string[];
}

/** These are for zkl itself; what users need of them, other packages give on. */
const INNER = ['cli', 'consensus', 'log-store', 'protocol', 'state-machine', 'wire'];

/** The source of each name by which packages import one another, such as `@zkl/server/testing`. */
export function sourcesOf(packages: ReadonlyMap<string, Manifest>): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const [folder, { name, exports = {} }] of packages) {
    for (const [subpath, target] of Object.entries(exports)) {
      const source = (target as Readonly<Record<string, string>>)['@zkl/source'];
      if (source !== undefined) sources.set(name + subpath.slice(1), `packages/${folder}/${source.slice(2)}`);
    }
  }
  return sources;
}

/**
 * What the package `zkl` offers: all of the client's entries under their own names, and those of
 * every other package for users below the name of its folder.
 */
export function libraryEntries(packages: ReadonlyMap<string, Manifest>): readonly Entry[] {
  return [...packages]
    .filter(([folder]) => !INNER.includes(folder))
    .flatMap(([folder, manifest]) => {
      const peers = Object.keys(manifest.peerDependencies ?? {});
      return [...sourcesOf(new Map([[folder, manifest]]))]
        .map(([name, source]) => ({ name: nameInOne(name), source, peers }))
        .filter(({ name }) => name !== 'server/testing');
    });
}

/** `@zkl/client-sdk/recipes/lock` is `recipes/lock`, and `@zkl/server` is `server`. */
export function nameInOne(name: string): string {
  return name.replace(/^@zkl\/(?:client-sdk(?:\/|$))?/, '') || 'index';
}

/** An entry as one imports it. */
export function userName(name: string): string {
  return name === 'index' ? 'zkl' : `zkl/${name}`;
}

export const COMMANDS: readonly Entry[] = [
  { name: 'bin/zkl', source: 'packages/cli/src/bin/launch.ts', peers: [] },
  { name: 'bin/zkl-server', source: 'packages/server/src/bin/launch.ts', peers: [] },
];
