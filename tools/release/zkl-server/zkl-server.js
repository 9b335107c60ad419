#!/usr/bin/env node
/**
 * In a project that lacks a command, npx downloads the package that has the command's name. This
 * package makes `npx zkl-server` run `@zkl/server` there.
 */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(import.meta.url);
const manifest = require.resolve('@zkl/server/package.json');
await import(new URL(require(manifest).bin['zkl-server'], pathToFileURL(manifest)).href);
