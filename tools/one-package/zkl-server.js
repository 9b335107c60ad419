#!/usr/bin/env node
/**
 * The command `zkl-server` of the package `zkl`. In the repository it runs from the sources, and so
 * works without a build.
 */
import { existsSync } from 'node:fs';
import { runBuilt } from './run-built.js';

const repository = new URL('../../packages/dev-tools/src/fresh-program.mjs', import.meta.url);

if (existsSync(repository)) {
  const { freshProgram, importProgram } = await import(repository.href);
  await importProgram(await freshProgram('packages/server/src/bin/zkl-server.ts'));
} else {
  await runBuilt('zkl-server');
}
