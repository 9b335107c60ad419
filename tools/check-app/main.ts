/**
 * Publishes all packages to a local registry, and installs them into empty projects with npm, pnpm
 * and Yarn. Also installs each form of docs/install.md. The projects then use what they got: from
 * an ES module, from CommonJS, with its types, and by its commands. Needs a build, and a registry
 * for the dependencies.
 *
 *     npm run check:app                        the registry with all three, the tarballs with npm
 *     npm run check:app -- pnpm yarn           the registry and the tarballs with these
 *     npm run check:app -- --git npm yarn      the git URL of the last commit with these
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { libraryEntries, nameInOne, userName } from '../one-package/entries.ts';
import {
  entriesOf,
  locationsOf,
  packAll,
  packOne,
  publicPackages,
  readManifest,
  thirdPartyPeers,
} from '../packages.ts';
import { publishAll } from '../release/publish.ts';
import { runProgram } from '../run-program.ts';
import { checkSize } from './check-size.ts';
import { ADD_COMMANDS, installTools, Project, type Manager } from './scratch-project.ts';
import { startRegistry, type Registry } from './registry.ts';
import {
  checkThoroughly,
  compile,
  install,
  loadEntries,
  step,
  useCommands,
  useLibraries,
} from './installation-checks.ts';

const CLIENT = '@zkl/client-sdk';
const NODE_TYPES = '@types/node@26';
const MANAGERS = Object.keys(ADD_COMMANDS) as Manager[];

const args = process.argv.slice(2);
const named = MANAGERS.filter((manager) => args.includes(manager));
if (args.some((arg) => arg !== '--git' && !(arg in ADD_COMMANDS))) {
  console.error(`usage: npm run check:app -- [--git] [${MANAGERS.join('] [')}]`);
  process.exit(2);
}
const root = mkdtempSync(join(tmpdir(), 'zkl-app-'));
let projectCount = 0;

function newProject(what: string, manager: Manager, rename?: (text: string) => string): Project {
  console.log(`\n${manager}: ${what}`);
  return new Project(join(root, `app-${++projectCount}`), manager, rename);
}

/** Uses a project that has only the client, so that npx must download the commands. */
async function useClient(project: Project, registry: Registry): Promise<void> {
  await step('the client is within its size limit', () => console.log(`      ${checkSize(project.directory)}`));
  await loadEntries(project, entriesOf(readManifest('packages/client-sdk')));
  project.env = { ...project.env, ...registry.env };
  await useCommands(project);
}

async function tryRegistry(manager: Manager, registry: Registry): Promise<void> {
  const project = newProject('the registry', manager);
  project.env = { ...project.env, ...registry.env };
  if (!(await install(project, CLIENT))) return;
  await useClient(project, registry);
  if (!(await install(project, '@zkl/server', '@zkl/testing', '@zkl/node-cron', '@zkl/redlock', NODE_TYPES))) return;
  await useLibraries(project);
  await compile(project);
  if (manager !== 'npm') return;
  // The other packages are adapters, which need the library that they adapt.
  const complete = [...publicPackages().values()].filter((manifest) => thirdPartyPeers(manifest).length === 0);
  if (await install(project, ...complete.map(({ name }) => name)))
    await checkThoroughly(project, complete.flatMap(entriesOf));
}

async function tryClientTarball(manager: Manager, tarball: string, registry: Registry): Promise<void> {
  const project = newProject('the tarball of the client alone', manager);
  if (await install(project, tarball)) await useClient(project, registry);
}

async function tryTarballs(manager: Manager, locations: Readonly<Record<string, string>>): Promise<void> {
  const project = newProject('the tarballs of all packages', manager);
  const json = JSON.stringify(locations);
  if (manager === 'yarn') await project.run('npm', 'pkg', 'set', '--json', `resolutions=${json}`);
  if (manager === 'pnpm') await project.run('pnpm', 'config', 'set', '--location=project', '--json', 'overrides', json);
  if (!(await install(project, ...Object.values(locations)))) return;
  await useLibraries(project);
  await useCommands(project);
}

/** Installs the single package under the alias of the client, or under its own name `zkl`. */
async function trySingle(manager: Manager, location: string, name: typeof CLIENT | 'zkl'): Promise<void> {
  const project = newProject(`the single package as ${name}`, manager, (text) =>
    text.replace(/@zkl\/[^']+/g, (specifier) => userName(nameInOne(specifier), name)),
  );
  if (!(await install(project, name === 'zkl' ? location : `${name}@${location}`, NODE_TYPES))) return;
  if (manager === 'npm' && location.startsWith('git+')) {
    await step('it equals a build with all dependencies', () =>
      compareWithOwnBuild(join(project.directory, 'node_modules', name)),
    );
  }
  const entries = libraryEntries(publicPackages())
    .filter(({ peers }) => peers.length === 0)
    .map((entry) => userName(entry.name, name));
  await loadEntries(project, entries);
  await useLibraries(project);
  await useCommands(project);
  await compile(project);
  if (manager === 'npm' && name === CLIENT) await checkThoroughly(project, entries);
}

/** npm builds without some workspaces' dependencies, so a type inferred from one would be `any`. */
async function compareWithOwnBuild(installed: string): Promise<void> {
  await runProgram('npm', ['run', 'prepack']);
  await runProgram('git', ['diff', '--no-index', '--exit-code', 'dist', join(installed, 'dist')]);
}

async function tryGit(managers: readonly Manager[]): Promise<void> {
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).trim();
  for (const manager of managers) await trySingle(manager, `git+${pathToFileURL(resolve('.')).href}#${commit}`, CLIENT);
}

async function tryBuild(registryManagers: readonly Manager[], tarballManagers: readonly Manager[]): Promise<void> {
  const vendor = join(root, 'vendor');
  mkdirSync(vendor);
  const locations = locationsOf(await packAll(vendor), vendor);
  const single = join(root, (await packOne(root)).filename);
  const registry = await startRegistry(join(root, 'registry'));
  try {
    const publish = async (): Promise<void> => {
      for (const [name, outcome] of await publishAll(single, registry.publishOptions, 'pipe'))
        if (outcome !== 'published') throw new Error(`${name}: ${outcome}`);
    };
    if (!(await step('all packages are published', publish))) return;
    for (const manager of registryManagers) await tryRegistry(manager, registry);
    for (const manager of tarballManagers) {
      await trySingle(manager, `file:${single}`, CLIENT);
      await trySingle(manager, `file:${single}`, 'zkl');
      await tryClientTarball(manager, locations[CLIENT]!, registry);
      await tryTarballs(manager, locations);
    }
  } finally {
    await registry.stop();
  }
}

try {
  await installTools();
  const managers: readonly Manager[] = named.length > 0 ? named : ['npm'];
  if (args.includes('--git')) await tryGit(managers);
  else await tryBuild(named.length > 0 ? named : MANAGERS, managers);
} finally {
  rmSync(root, { recursive: true, force: true });
}
