#!/usr/bin/env node
/**
 * Entry point of the built `zkl-server`. An unsupported Node.js version would fail with an obscure
 * error while linking the modules, before any code runs. So this file first checks for the newest
 * Node.js API that the server uses, and only then imports the server.
 */
import zlib from 'node:zlib';

if (typeof zlib.crc32 === 'function') {
  const { enableCompileCache } = await import('../base/process/compile-cache.js');
  enableCompileCache();
  await import('./zkl-server.js');
} else {
  const found = `${process.execPath} is Node.js ${process.versions.node}`;
  console.error(`zkl-server: CONFIGURATION: ${found}, which is too old: install Node.js 20.19, 22.2 or later`);
  process.exitCode = 2;
}
