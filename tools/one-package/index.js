/**
 * The main entry point of the package `zkl`. With `ignore-scripts`, an installation from git
 * succeeds without building `dist`. No code can report that, because Node.js resolves all imports
 * before it runs any. So the first import is an empty file of the build, whose name is the message.
 */
import '../../dist/zkl-was-not-built-reinstall-it-without-ignore-scripts.js';

export * from '../../dist/esm/index.js';
