/**
 * Builds the single package `zkl` into `dist`, for an installation from git and for `npm pack`.
 * Projects install it under the alias `@zkl/client-sdk`, so it must never import itself by name. A
 * user waits for this build, so it calls esbuild directly and generates the types only once.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { publicPackages, readManifest } from '../packages.ts';
import { COMMANDS, libraryEntries, sourcesOf } from './entries.ts';
import { makeCode } from './make-code.ts';
import { makeTypes } from './make-types.ts';

const packages = publicPackages();
const library = libraryEntries(packages);

rmSync('dist', { recursive: true, force: true });
mkdirSync('dist/cjs', { recursive: true });
writeFileSync('dist/cjs/package.json', '{ "type": "commonjs" }\n');
// See index.js.
writeFileSync('dist/zkl-was-not-built-reinstall-it-without-ignore-scripts.js', '');
// esbuild runs in its own process, concurrently with the generation of the types.
const code = makeCode(library, COMMANDS);
if (!process.argv.includes('--no-types')) await makeTypes(library, sourcesOf(packages));

const { dependencies = {} } = readManifest('.');
const peers = library.flatMap((entry) => entry.peers);
// The command line loads some dependencies with `require` on first use, which esbuild does not see.
const ofCli = Object.keys(readManifest('packages/cli').dependencies ?? {}).filter((name) => !name.startsWith('@zkl/'));
const needed = new Set([...(await code), ...ofCli]);
const missing = [...needed].filter((name) => !(name in dependencies) && !peers.includes(name));
if (missing.length > 0) throw new Error(`add to the dependencies of the root's package.json: ${missing.join(', ')}`);

// Last, so that a failed build leaves package.json as it is.
await import('./pack-manifest.mjs');
