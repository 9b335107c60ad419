/**
 * Renames the `prepare` script while `npm pack` runs. The tarball is already built, but npm would
 * ask its users to approve that script. Only an installation from git needs it.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

const NAMES = ['"prepare":', '"prepare:hidden-by-npm-pack":'];

// No `postpack` restores the name after `npm run prepack`, or after npm fails to write the tarball.
if (process.env.npm_command === 'pack' && existsSync(process.env.npm_config_pack_destination ?? '.')) {
  const [from, to] = process.env.npm_lifecycle_event === 'prepack' ? NAMES : NAMES.toReversed();
  writeFileSync('package.json', readFileSync('package.json', 'utf8').replace(from, to));
}
