import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { build } from 'tsup';
import ts from 'typescript';
import { nameInOne, userName, type Entry } from './entries.js';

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
    config: false,
    silent: true,
  });
  rmSync(LOOSE, { recursive: true });
  const made = readdirSync('dist/esm', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.d.ts'));
  for (const name of made) cpSync(join('dist/esm', name), join('dist/cjs', name));
}

/** Emits one declaration file per source file, with imports between packages resolved to paths. */
function declare(entries: readonly Entry[], sources: ReadonlyMap<string, string>): void {
  const { config } = ts.readConfigFile('tsconfig.base.json', (path) => ts.sys.readFile(path)) as { config: object };
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, '.');
  const program = ts.createProgram(
    entries.map(({ source }) => source),
    {
      ...options,
      ...{ noEmit: false, declaration: true, emitDeclarationOnly: true, sourceMap: false },
      ...{ noCheck: true, stripInternal: true, rootDir: 'packages', outDir: LOOSE },
      // Without this mapping they would count as external packages, and get no declarations.
      paths: Object.fromEntries([...sources].map(([name, source]) => [name, [`./${source}`]])),
      pathsBasePath: process.cwd(),
    },
  );
  program.emit(undefined, (path, text) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, withPaths(text, path, sources));
  });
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
