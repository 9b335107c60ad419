/**
 * Compiles an entry file and the application's own modules into the body of one function, so that
 * each call evaluates them afresh. Node.js cannot unload an ES module, and test runners each have
 * their own loader.
 */
import { readFile } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { loadEsbuild, type Plugin } from './esbuild.ts';

/** A module that is not in the bundle: a package, a built-in module, or a replaced one. */
export interface External {
  readonly specifier: string;
  readonly importer: string;
  /** The file that the specifier resolves to, if any. */
  readonly file?: string;
}

/** What the code of a bundle expects in the variable `__zkl`. */
export interface Host {
  load(external: External): unknown;
  loadDefault(external: External): unknown;
  meta(url: string): object;
  exports?: unknown;
}

/** Lets a module keep its own location. The declarations add no line. */
function withLocation(source: string, path: string, isEntry: boolean): string {
  const quote = JSON.stringify;
  let head = isEntry && source.includes('require.main') ? 'const __zklMain = module;' : '';
  if (source.includes('import.meta')) head += `const __zklMeta = __zkl.meta(${quote(pathToFileURL(path).href)});`;
  for (const [name, value] of [
    ['__filename', path],
    ['__dirname', dirname(path)],
  ] as const)
    if (source.includes(name) && !new RegExp(`(const|let|import)\\s[\\w\\s{,]*${name}`).test(source))
      head += `var ${name} = ${quote(value)};`;
  return head + source.replace(/^#!/, '//');
}

const ownModules = (entry: string, replaced: readonly string[]): Plugin => ({
  name: 'zkl',
  setup(build) {
    const resolve = (path: string, resolveDir: string, kind: string) =>
      build.resolve(path, { resolveDir, kind, pluginData: 'nested' });
    const keysByFile = new Map<string, string>();

    build.onResolve({ filter: /./ }, async ({ path, importer, resolveDir, kind, namespace, pluginData }) => {
      if (pluginData === 'nested') return undefined;
      if (namespace === 'import') return { path: importer, namespace: 'require' };
      if (path === entry) {
        for (const key of replaced.filter((each) => each.startsWith('.'))) {
          const found = await resolve(key, dirname(entry), kind);
          if (found.errors.length > 0) throw new Error(`modules has ${key}, which is not in ${dirname(entry)}`);
          keysByFile.set(found.path, key);
        }
        return { path };
      }
      const external = (specifier: string, file?: string) => ({
        path: JSON.stringify({ specifier, importer: isBuiltin(specifier) ? entry : importer, file }),
        namespace: kind === 'require-call' ? 'require' : 'import',
      });
      const isRelative = path.startsWith('.');
      if (isBuiltin(path) || (!isRelative && replaced.includes(path))) return external(path);
      const { path: file, errors } = await resolve(path, resolveDir, kind);
      if (errors.length > 0) return undefined;
      if (keysByFile.has(file)) return external(keysByFile.get(file)!);
      const isPackage = path.startsWith('@zkl/') || (!isRelative && /[\\/]node_modules[\\/]/.test(file));
      return isPackage ? external(path, file) : undefined;
    });
    // Only a CommonJS module can have exports whose names are unknown until it runs.
    build.onLoad({ filter: /./, namespace: 'require' }, ({ path }) => ({
      contents: `module.exports = __zkl.load(${path})`,
    }));
    build.onLoad({ filter: /./, namespace: 'import' }, ({ path }) => ({
      contents: `export * from 'names'; export default __zkl.loadDefault(${path})`,
    }));
    build.onLoad({ filter: /\.[cm]?[jt]sx?$/, namespace: 'file' }, async ({ path }) => ({
      contents: withLocation(await readFile(path, 'utf8'), path, path === entry),
      loader: 'default',
    }));
  },
});

/** @param replaced - Package names, and paths relative to the entry file, to leave out. */
export async function bundle(entry: string, replaced: readonly string[]): Promise<{ code: string; map: string }> {
  const { outputFiles } = await loadEsbuild(entry).build({
    stdin: { contents: `import * as all from ${JSON.stringify(entry)}; __zkl.exports = all;` },
    outfile: `${entry}.js`,
    write: false,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: `node${process.versions.node}`,
    // Packages resolve as in Node.js, without the fields and conditions for bundlers.
    conditions: [],
    mainFields: ['main'],
    ignoreAnnotations: true,
    keepNames: true,
    define: { 'import.meta': '__zklMeta', 'require.main': '__zklMain' },
    sourcemap: 'external',
    sourcesContent: false,
    logLevel: 'silent',
    plugins: [ownModules(entry, replaced)],
  });
  const textOf = (ending: string): string => outputFiles.find(({ path }) => path.endsWith(ending))!.text;
  return { code: textOf('.js'), map: textOf('.js.map') };
}
