import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

interface Manifest {
  readonly name: string;
  readonly private?: boolean;
  readonly exports?: Record<string, { readonly require?: string }>;
  readonly typesVersions?: { readonly '*': Record<string, readonly string[]> };
}

const PACKAGES = join(import.meta.dirname, '..', 'packages');

const published = readdirSync(PACKAGES)
  .map((directory) => join(PACKAGES, directory, 'package.json'))
  .filter((path) => existsSync(path))
  .map((path) => JSON.parse(readFileSync(path, 'utf8')) as Manifest)
  .filter((manifest) => manifest.private !== true);

function declarationsOf({ typesVersions }: Manifest, subpath: string): string | undefined {
  const paths = typesVersions?.['*'] ?? {};
  const name = subpath.slice(subpath.lastIndexOf('/') + 1);
  return paths[subpath]?.[0] ?? paths[subpath.replace(/[^/]+$/, '*')]?.[0]?.replace('*', name);
}

// With `moduleResolution: node10`, TypeScript ignores `exports` and reads only `typesVersions`.
test('`typesVersions` names the declarations of every CommonJS subpath export', () => {
  const entries = published.flatMap((manifest) =>
    Object.entries(manifest.exports ?? {}).flatMap(([key, { require }]) =>
      key === '.' || require === undefined ? [] : [{ manifest, subpath: key.slice('./'.length), require }],
    ),
  );
  const unmapped = entries.filter(
    ({ manifest, subpath, require }) => declarationsOf(manifest, subpath) !== require.replace(/\.cjs$/, '.d.cts'),
  );
  expect(entries).not.toEqual([]);
  expect(unmapped.map(({ manifest, subpath }) => `${manifest.name}/${subpath}`)).toEqual([]);
});
