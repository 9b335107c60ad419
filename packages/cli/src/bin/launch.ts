#!/usr/bin/env node
/** Where the built `zkl` begins: with an old Node.js a command would fail halfway. */
import process from 'node:process';

if (Number.parseInt(process.versions.node, 10) < 20) {
  const { execPath, version } = process;
  console.error(
    `zkl: ${execPath} is Node.js ${version.slice(1)}, which is too old: install Node.js 20.19, 22.2 or later`,
  );
  process.exit(2);
}
await import('./zkl.js');
