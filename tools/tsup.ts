/**
 * The two build configurations: a library (ESM and CommonJS, each with its own types) and a command
 * (ESM).
 */
import type { Options } from 'tsup';

const common: Options = {
  target: 'node20',
  platform: 'node',
  outDir: 'dist',
  sourcemap: true,
  treeshake: false,
  silent: true,
  clean: false,
};

export function library(entry: Record<string, string>): Options {
  return {
    ...common,
    entry,
    format: ['esm', 'cjs'],
    // Entry points share chunks, in CommonJS too, so that `instanceof` works across subpaths.
    splitting: true,
    dts: {
      // No yearly `lib` has `Disposable` yet, so the declarations reference it themselves.
      banner: '/// <reference lib="esnext.disposable" />',
      // tsup sets `baseUrl`, which TypeScript 6 deprecates. `npm run typecheck` checks the types.
      compilerOptions: { ignoreDeprecations: '6.0', stripInternal: true, noCheck: true },
    },
  };
}

export function commandLine(entry: Record<string, string>): Options {
  return { ...common, entry, format: ['esm'], splitting: true, dts: false };
}
