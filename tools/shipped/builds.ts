/** The builds that users install, and the file that an import loads in each. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { libraryEntries, nameInOne } from '../one-package/entries.ts';
import { publicPackages } from '../packages.ts';

export const ROOT = join(import.meta.dirname, '../..');

export const BUILDS = ['separate-esm', 'separate-cjs', 'single-esm', 'single-cjs'] as const;
export type Build = (typeof BUILDS)[number];

const packages = publicPackages(ROOT);
const namesInSingle = new Set(libraryEntries(packages).map(({ name }) => name));

/**
 * The built file of an entry point, or undefined if it is not in a published package. An entry that
 * the single package omits, such as the harness's `@zkl/server/testing`, is the separate package's.
 */
export function builtFile(build: Build, specifier: string): string | undefined {
  const [, folder = '', subpath = ''] = /^@zkl\/([^/]+)(.*)/.exec(specifier) ?? [];
  const target = packages.get(folder)?.exports?.[`.${subpath}`] as Record<'import' | 'require', string> | undefined;
  if (target === undefined) return undefined;
  const format = build.endsWith('cjs') ? 'cjs' : 'esm';
  const name = nameInOne(specifier);
  const [file, command] =
    build.startsWith('single') && namesInSingle.has(name)
      ? [join(ROOT, 'dist', format, `${name}.js`), 'npm run prepack']
      : [join(ROOT, 'packages', folder, format === 'cjs' ? target.require : target.import), 'npm run build'];
  if (!existsSync(file)) throw new Error(`${file} is missing: run \`${command}\` first`);
  return file;
}
