#!/usr/bin/env node
/**
 * The command `zkl` of the package `zkl`. In the repository it runs from the sources, and so works
 * without a build.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runBuilt } from './run-built.js';

const repository = new URL('../../packages/dev-tools/src/fresh-program.mjs', import.meta.url);

if (existsSync(repository)) {
  const { runFresh } = await import(repository.href);
  await runFresh('packages/cli/src/bin/zkl.ts');
} else {
  // What `zkl cluster start` starts.
  process.env.ZKL_SERVER_PROGRAM ??= fileURLToPath(new URL('zkl-server.js', import.meta.url));
  await runBuilt('zkl');
}
