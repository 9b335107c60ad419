/**
 * Builds all packages and writes their tarballs to a directory, for projects that cannot install
 * them from a registry: `npm run pack:all -- ../my-app/vendor`. `files.json` maps the package names
 * to the tarballs, in the form that Yarn and pnpm need.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { packAll, publicPackages } from './packages.js';

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

const [target, ...rest] = process.argv.slice(2);
if (target === undefined || target.startsWith('-') || rest.length > 0)
  fail('usage: npm run pack:all -- <folder>, which is made if it is missing');

const folder = resolve(target);
mkdirSync(folder, { recursive: true });
const version = [...publicPackages().values()][0]?.version;
const others = readdirSync(folder).filter((name) => /^zkl-.*\.tgz$/.test(name) && !name.endsWith(`-${version}.tgz`));
if (others.length > 0)
  fail(
    `${folder} has packages of another version, which would be installed too. Delete them first: ${others.join(' ')}`,
  );

const names = [...publicPackages().values()].map(({ name }) => name).join(',');
const build = ['node_modules/nx/dist/bin/nx.js', 'run-many', '--targets=build', `--projects=${names}`];
if (spawnSync(process.execPath, build, { stdio: ['ignore', 2, 2] }).status !== 0) fail('The build failed: see above.');

const packed = await packAll(folder);
const place = `./${basename(folder)}`;
const files = Object.fromEntries(packed.map(({ name, filename }) => [name, `file:${place}/${filename}`]));
writeFileSync(join(folder, 'files.json'), `${JSON.stringify(files, null, 2)}\n`);
console.log(`${packed.length} packages are in ${folder}. In the folder above it:\n  npm install ${place}/*.tgz`);
