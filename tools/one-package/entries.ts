import { CHILD } from '../../packages/server/build/helper-files.ts';
import { thirdPartyPeers, type Manifest } from '../packages.ts';

/** An entry point that users import, or a command. */
export interface Entry {
  /** Its subpath in `zkl`, such as `server` or `recipes/lock`. `index` is `zkl` itself. */
  readonly name: string;
  /** Its TypeScript file, from the root of the repository. */
  readonly source: string;
  /** The third-party libraries that it adapts. Only users of this entry point need them. */
  readonly peers: readonly string[];
}

/** Internal packages. Other packages re-export what users need from them. */
const INNER = ['cli', 'console', 'state-machine', 'wire', 'zookeeper'];
/** Entry points that only zkl's own packages need, or that import Vitest. */
const OMITTED = [
  'server/testing',
  'server/internal/certificates',
  'server/internal/command-line',
  'server/internal/files',
  'testing/virtual-time',
  'consensus/testing',
  'consensus/internal',
  'log-store/internal',
];

/** Maps each import specifier, such as `@zkl/server/testing`, to its source file. */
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
 * The entry points of `zkl`: the client's under their own names, and those of every other public
 * package below that package's directory name.
 */
export function libraryEntries(packages: ReadonlyMap<string, Manifest>): readonly Entry[] {
  return [...packages]
    .filter(([folder]) => !INNER.includes(folder))
    .flatMap(([folder, manifest]) => {
      const peers = thirdPartyPeers(manifest);
      return [...sourcesOf(new Map([[folder, manifest]]))]
        .map(([name, source]) => ({ name: nameInOne(name), source, peers }))
        .filter(({ name }) => !OMITTED.includes(name) && !name.startsWith('protocol/'));
    });
}

/** `@zkl/client-sdk/recipes/lock` is `recipes/lock`, and `@zkl/server` is `server`. */
export function nameInOne(name: string): string {
  return name.replace(/^@zkl\/(?:client-sdk(?:\/|$))?/, '') || 'index';
}

/** The import specifier of an entry point, in a project that installed the package under a name. */
export function userName(name: string, installedAs = '@zkl/client-sdk'): string {
  return name === 'index' ? installedAs : `${installedAs}/${name}`;
}

export const COMMANDS: readonly Entry[] = [
  { name: 'bin/zkl', source: 'packages/cli/src/bin/launch.ts', peers: [] },
  { name: 'bin/zkl-server', source: 'packages/server/src/bin/launch.ts', peers: [] },
  { name: CHILD.name, source: `packages/server/${CHILD.source}`, peers: [] },
];
