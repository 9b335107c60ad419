#!/usr/bin/env node
/**
 * Starts the command line: as built, when this is an installed package; in the repository from its
 * sources, so that `npx zkl` works on a fresh clone and never runs yesterday's build.
 */
import { existsSync } from 'node:fs';

// The published package has no tsconfig.json.
const inRepository = existsSync(new URL('../tsconfig.json', import.meta.url));

if (inRepository) {
  const { runFresh } = await import('@zkl/dev-tools/fresh-program');
  await runFresh('packages/cli/src/bin/zkl.ts');
} else {
  await import('../dist/bin/zkl.js');
}
