import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { emitDeclarations, PROJECT_FILE } from '@zkl/dev-tools/declarations';
import { build } from 'tsup';
import { nameInOne, userName, type Entry } from './entries.ts';

/** Holds the declarations of all source files until they are bundled. */
const LOOSE = 'dist/loose';

/**
 * Writes the declarations of some entry points for ES modules and for CommonJS. The text is the
 * same, and the nearest package.json determines the module format. It skips type checking, which
 * `npm run typecheck` does, and so takes only seconds.
 *
 * @param sources - The source file of each import specifier.
 */
export async function makeTypes(entries: readonly Entry[], sources: ReadonlyMap<string, string>): Promise<void> {
  declare(entries, sources);
  // Bundle only what the entry points need. The rest refers to types that users may not have.
  await build({
    entry: Object.fromEntries(entries.map(({ name, source }) => [name, declarationsOf(source)])),
    outDir: 'dist/esm',
    format: ['esm'],
    dts: {
      only: true,
      // No yearly `lib` has `Disposable` yet, so the declarations reference it themselves.
      banner: '/// <reference lib="esnext.disposable" />',
      compilerOptions: { ignoreDeprecations: '6.0' },
    },
    // With the root's configuration, TypeScript would first list the files of the whole repository.
    tsconfig: join(LOOSE, PROJECT_FILE),
    config: false,
    silent: true,
  });
  rmSync(LOOSE, { recursive: true });
  const made = readdirSync('dist/esm', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.d.ts'));
  for (const name of made) cpSync(join('dist/esm', name), join('dist/cjs', name));
}

/** Emits one declaration file per source file, with imports between packages resolved to paths. */
function declare(entries: readonly Entry[], sources: ReadonlyMap<string, string>): void {
  const roots = entries.map(({ source }) => source);
  for (const path of emitDeclarations(roots, LOOSE, sources)) {
    const emitted = readFileSync(path, 'utf8');
    const text = withPaths(emitted, path.replaceAll(sep, '/'), sources);
    if (text !== emitted) writeFileSync(path, text);
  }
}

/** @param path - With forward slashes, which TypeScript uses on every system, as imports must. */
function withPaths(text: string, path: string, sources: ReadonlyMap<string, string>): string {
  return text.replace(/^( *\*.*)?(.*)$/gm, (_, comment: string | undefined, code: string) =>
    comment === undefined
      ? code.replace(/(?<=(?:from|import) ?\(?)(['"])(@zkl\/[^'"]+)\1/g, (_all, quote: string, name: string) => {
          const source = sources.get(name);
          if (source === undefined) throw new Error(`${path} imports ${name}, which no package exports`);
          const target = posix.relative(posix.dirname(path), declarationsOf(source)).replace(/\.d\.ts$/, '.js');
          return `${quote}${target.replace(/^(?!\.)/, './')}${quote}`;
        })
      : // In this package, an example imports `@zkl/server` as `@zkl/client-sdk/server`.
        comment.replace(/'(@zkl\/[^']+)'/g, (_all, name: string) => `'${userName(nameInOne(name))}'`),
  );
}

function declarationsOf(source: string): string {
  return posix.join(LOOSE, posix.relative('packages', source)).replace(/\.ts$/, '.d.ts');
}
