/**
 * Builds the page from its sources. Published packages contain the finished files in place of this
 * module: see `prebuild.ts`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, extname, join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import type * as esbuild from 'esbuild';
import type { Metafile } from 'esbuild';
import type { ConsoleFiles } from '../files.ts';

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/**
 * esbuild puts a module into the first script if that can reach it, even through an export that it
 * does not use. Pages therefore import recipes from `@zkl/client-sdk/internal/tools`.
 */
const withoutRecipeExports: esbuild.Plugin = {
  name: 'without recipe exports',
  setup: (build) =>
    build.onLoad({ filter: /client-sdk.src.common-exports\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(/^export [^;]* from '\.\/recipes\/.*$/gm, ''),
      loader: 'ts',
    })),
};

/** Bundles the page. A script that is imported with `import()` becomes a file of its own. */
export async function loadFiles(): Promise<ConsoleFiles> {
  // `npm start` runs this module inside a bundle, which contains neither the page nor esbuild.
  const resolver = createRequire(import.meta.url);
  const directory = join(dirname(resolver.resolve('@zkl/console/package.json')), 'src', 'page');
  const { outputFiles, metafile } = await (resolver('esbuild') as typeof esbuild).build({
    absWorkingDir: directory,
    entryPoints: ['main.tsx', 'style.css', 'icon.svg'],
    outdir: 'out',
    entryNames: '[name]-[hash]',
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    conditions: ['@zkl/source'],
    loader: { '.woff2': 'file', '.svg': 'copy' },
    plugins: [withoutRecipeExports],
    legalComments: 'none',
    metafile: true,
    write: false,
  });
  const contents: (readonly [string, Uint8Array | string])[] = [
    ...outputFiles.map(({ path, contents }) => [basename(path), contents] as const),
    ['index.html', indexPage(metafile)],
    ['licenses.txt', licensesOf(metafile, directory)],
  ];
  return new Map(
    contents.map(([name, body]) => [
      name,
      { contentType: CONTENT_TYPES[extname(name)]!, gzip: gzipSync(body, { level: 9 }) },
    ]),
  );
}

/** All addresses are relative, so that the page works below any path prefix of a proxy. */
function indexPage({ outputs }: esbuild.Metafile): string {
  const named = (prefix: string): string => Object.keys(outputs).find((path) => basename(path).startsWith(prefix))!;
  // Without preloading, the browser would discover the shared chunks one round trip later.
  const scripts = new Set([named('main-')]);
  for (const script of scripts) {
    for (const { path, kind } of outputs[script]!.imports) if (kind === 'import-statement') scripts.add(path);
  }
  const [main, ...chunks] = [...scripts].map((path) => basename(path));
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>zkl console</title>
<link rel="icon" href="${basename(named('icon-'))}">
<link rel="stylesheet" href="${basename(named('style-'))}">
<script type="module" src="${main}"></script>
${chunks.map((name) => `<link rel="modulepreload" href="${name}">`).join('\n')}
<noscript>The zkl console needs JavaScript.</noscript>
<div id="console"></div>
</html>
`;
}

/**
 * Collects the licenses of the libraries and fonts that a bundle contains. Packages with the same
 * text share one entry.
 *
 * @param directory - The directory to which the paths in `metafile` are relative.
 */
function licensesOf({ outputs }: Metafile, directory: string): string {
  const inputs = Object.values(outputs).flatMap((output) => Object.keys(output.inputs));
  const packages = new Set(inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  const namesByText = new Map<string, string[]>();
  for (const path of [...packages].sort()) {
    const root = resolve(directory, path);
    const read = (name: string): string => readFileSync(join(root, name), 'utf8').trim();
    const manifest = JSON.parse(read('package.json')) as { name: string; version: string; license: string };
    const file = readdirSync(root).find((name) => /^licen[sc]e/i.test(name));
    const text = file === undefined ? `License: ${manifest.license}` : read(file);
    namesByText.set(text, [...(namesByText.get(text) ?? []), `${manifest.name} ${manifest.version}`]);
  }
  const entries = [...namesByText].map(([text, names]) => `${names.join('\n')}\n\n${text}\n`);
  return ['The zkl console contains the following third-party software.\n', ...entries].join(`\n${'-'.repeat(80)}\n\n`);
}
