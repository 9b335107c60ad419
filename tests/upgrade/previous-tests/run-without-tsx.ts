import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Lets the samples of release 0.14 run on today's sources, which import `.ts` files and have no
 * `tsx`. Neither affects users, because the published packages contain no sources.
 */
export function runWithoutTsx(checkout: string): void {
  const tsx = join(checkout, 'node_modules/tsx');
  rmSync(tsx, { force: true });
  cpSync(new URL('tsx-substitute.mjs', import.meta.url), join(tsx, 'index.mjs'));
  writeFileSync(join(tsx, 'package.json'), JSON.stringify({ name: 'tsx', exports: './index.mjs' }));

  const file = join(checkout, 'examples/service/tsconfig.json');
  const config = JSON.parse(readFileSync(file, 'utf8')) as { compilerOptions: Record<string, unknown> };
  Object.assign(config.compilerOptions, { allowImportingTsExtensions: true, lib: ['ESNext'] });
  writeFileSync(file, JSON.stringify(config));
}
