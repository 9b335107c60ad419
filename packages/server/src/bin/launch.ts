#!/usr/bin/env node
/**
 * Entry point of the built `zkl-server`. An unsupported Node.js version would fail with an obscure
 * error while linking the modules, before any code runs. So this file first checks the version, and
 * only then imports the server.
 */
import { nodeVersionProblem } from '../base/process/nodejs-version.ts';

// Log rotation sends this signal. Without a listener, Node.js would open its debugger, which gives
// every local user the keys and the data.
process.on('SIGUSR1', () => undefined);

const problem = nodeVersionProblem();
if (problem === undefined) {
  const { enableCompileCache } = await import('../base/process/compile-cache.ts');
  enableCompileCache();
  await import('./zkl-server.ts');
} else {
  console.error(`zkl-server: CONFIGURATION: ${problem}`);
  process.exitCode = 2;
}
