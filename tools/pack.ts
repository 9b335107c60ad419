/**
 * Builds packages and writes their tarballs to a directory, for projects that cannot install them
 * from a registry.
 *
 *     npm run pack:all -- ../my-app/vendor      one tarball for each package
 *     npm run pack:client -- ../my-app          the client alone, as one tarball
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { locationsOf, packAll, publicNames, readManifest } from './packages.ts';

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

function build(names: readonly string[]): void {
  const args = ['node_modules/nx/dist/bin/nx.js', 'run-many', '--targets=build', `--projects=${names.join(',')}`];
  if (spawnSync(process.execPath, args, { stdio: ['ignore', 2, 2] }).status !== 0) fail('The build failed: see above.');
}

const [what, target, ...rest] = process.argv.slice(2);
if (target === undefined || target.startsWith('-') || rest.length > 0)
  fail(`usage: npm run pack:${what} -- <directory>, which is created if it is missing`);

const directory = resolve(target);
mkdirSync(directory, { recursive: true });

if (what === 'client') {
  const names = ['@zkl/client-sdk'];
  build(names);
  for (const { filename } of await packAll(directory, names))
    console.log(`The client is in ${directory}. In that directory:\n  npm install ./${filename}`);
} else {
  const { version } = readManifest('.');
  const others = readdirSync(directory).filter(
    (name) => /^zkl-.*\.tgz$/.test(name) && !name.endsWith(`-${version}.tgz`),
  );
  if (others.length > 0)
    fail(
      `${directory} has packages of another version, which would be installed too. Delete them first: ${others.join(' ')}`,
    );
  build(publicNames());
  const packed = await packAll(directory);
  const relative = `./${basename(directory)}`;
  writeFileSync(join(directory, 'files.json'), `${JSON.stringify(locationsOf(packed, relative), null, 2)}\n`);
  console.log(`${packed.length} packages are in ${directory}. In its parent:\n  npm install ${relative}/*.tgz`);
}
