import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildFile } from '../../../tests/build/build-program.ts';
import { makeBuildDirectory } from '../../../tests/build/reaper.ts';
import type { Cleanup } from '../cleanup.ts';
import type { Sdk } from '../release-sdk.ts';

const ENTRY = fileURLToPath(new URL('../../../tests/upgrade/this-sdk.ts', import.meta.url));
const PACKAGE = fileURLToPath(new URL('../../../packages/client-sdk', import.meta.url));

/** The SDK as applications have it. What this process makes of the sources is slower. */
export async function builtSdk(cleanup: Cleanup): Promise<Sdk> {
  const folder = await makeBuildDirectory(PACKAGE, 'locks-');
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  await buildFile(ENTRY, folder);
  return (await import(join(folder, 'this-sdk.js'))) as Sdk;
}
