#!/usr/bin/env node
/**
 * Where the built `zkl-server` begins. An old Node.js fails while it links the modules, before any
 * of them runs. So this file looks first for the newest function that they import.
 */
import zlib from 'node:zlib';

if (typeof zlib.crc32 === 'function') {
  await import('./zkl-server.js');
} else {
  const found = `${process.execPath} is Node.js ${process.versions.node}`;
  console.error(`zkl-server: CONFIGURATION: ${found}, which is too old: install Node.js 20.19, 22.2 or later`);
  process.exitCode = 2;
}
