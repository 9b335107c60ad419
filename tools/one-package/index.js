/**
 * The main entry point of the package `zkl`. With `ignore-scripts`, an installation from git
 * succeeds without building `dist`. No code can report that, because Node.js resolves all imports
 * before it runs any. So the first import is an empty file of the build, whose name is the message.
 *
 * Bundlers skip this file by the condition `module`. For those that do not, it is in `sideEffects`:
 * otherwise esbuild can drop the initialization of what it re-exports.
 */
import '../../dist/zkl-was-not-built-reinstall-it-without-ignore-scripts.js';

export * from '../../dist/esm/index.js';
