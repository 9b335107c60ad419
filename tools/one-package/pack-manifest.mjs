/**
 * Renames the `prepare` script while `npm pack` runs. The tarball is already built, but npm would
 * ask its users to approve that script. Only an installation from git needs it.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const NAMES = ['"prepare":', '"prepare:hidden-by-npm-pack":'];

// `npm run prepack` only builds, and has no `postpack` that would restore the name.
if (process.env.npm_command === 'pack') {
  const [from, to] = process.env.npm_lifecycle_event === 'prepack' ? NAMES : NAMES.toReversed();
  writeFileSync('package.json', readFileSync('package.json', 'utf8').replace(from, to));
}
