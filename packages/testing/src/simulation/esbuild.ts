/** esbuild comes from the application's project, because only entry files need it. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { TestClusterError } from '../errors.ts';

type Import = Readonly<
  Record<'path' | 'importer' | 'resolveDir' | 'kind' | 'namespace', string> & { pluginData: unknown }
>;
type Filter = { readonly filter: RegExp; readonly namespace?: string };

export interface Plugin {
  readonly name: string;
  setup(build: {
    resolve(path: string, options: Partial<Import>): Promise<{ path: string; errors: unknown[] }>;
    onResolve(filter: Filter, callback: (found: Import) => Promise<Partial<Import> | undefined>): void;
    onLoad(filter: Filter, callback: (found: Pick<Import, 'path'>) => object): void;
  }): void;
}

interface Esbuild {
  build(options: object): Promise<{ outputFiles: { path: string; text: string }[] }>;
}

export function loadEsbuild(entry: string): Esbuild {
  for (const from of [entry, join(process.cwd(), 'package.json')]) {
    try {
      return createRequire(from)('esbuild') as Esbuild;
    } catch (error) {
      if ((error as { code?: string }).code !== 'MODULE_NOT_FOUND') throw error;
    }
  }
  throw new TestClusterError('WRONG_STATE', 'an entry file needs esbuild. Run: npm install --save-dev esbuild');
}
