/**
 * Installs what users get into new applications outside of this workspace, as a user's package
 * manager would, and uses it there: from an ES module, from CommonJS, with its types, and by its
 * commands. Needs a build, and a registry for what the packages depend on.
 *
 *     npm run check:app                        all packages, and the one package `zkl`, with npm
 *     npm run check:app -- npm yarn pnpm       with each of these package managers
 *     npm run check:app -- --git npm yarn      `zkl` alone, built out of the last commit by each
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { checkEngines } from './check-engines.js';
import { checkTypes } from './check-types.js';
import { packageManagers, type PackageManager } from './package-managers.js';
import { allPackages, gitPackage, onePackage, type Product } from './products.js';
import { tryOldNode } from './try-old-node.js';
import { tryServer } from './try-server.js';

const execute = promisify(execFile);

/** Creates an application whose dependencies point to local tarballs instead of versions. */
function makeApp(app: string, { places, rename }: Product, manager: PackageManager): void {
  cpSync(resolve('tools/check-app/app'), app, { recursive: true });
  for (const name of readdirSync(app)) {
    const file = join(app, name);
    writeFileSync(file, rename(readFileSync(file, 'utf8')));
  }
  const file = join(app, 'package.json');
  const manifest = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>;
  // A single package has no sibling packages that would need overrides.
  const more = Object.keys(places).length > 1 ? manager.manifest(places) : {};
  writeFileSync(file, JSON.stringify({ ...manifest, dependencies: places, ...more }));
}

/** Runs and reports one step. Resolves with whether it succeeded. */
async function step(what: string, work: () => Promise<unknown>): Promise<boolean> {
  const startedMs = performance.now();
  try {
    await work();
    console.log(`ok    ${what} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
    return true;
  } catch (error) {
    const { stdout = '', stderr = '', message = String(error) } = error as Partial<Record<string, string>>;
    console.error(`FAIL  ${what}\n${[message, stdout, stderr].filter(Boolean).join('\n')}`);
    process.exitCode = 1;
    return false;
  }
}

/** Installs a new application with one package manager, and runs it. */
async function tryApp(app: string, product: Product, name: string): Promise<void> {
  const manager = packageManagers[name];
  if (manager === undefined) throw new Error(`${name} is none of ${Object.keys(packageManagers).join(', ')}`);
  console.log(`\n${name}: ${product.what}`);
  makeApp(app, product, manager);
  // Long enough for a busy machine.
  const inApp = { cwd: app, timeout: 600_000, maxBuffer: 64 * 1024 * 1024 };
  const [program, ...args] = manager.command;
  if (!(await step(`${name} install`, () => execute(program, args, inApp)))) return;
  await step('an ES module embeds a server and takes a lock', () => execute(process.execPath, ['embed.js'], inApp));
  await step('CommonJS embeds a server and takes a lock', () => execute(process.execPath, ['embed.cjs'], inApp));
  await step('the types hold in both', () =>
    execute(process.execPath, [resolve('node_modules/typescript/bin/tsc'), '-p', 'tsconfig.json'], inApp),
  );
  if (name === 'npm') {
    await step('every entry has types in each kind of project', () => checkTypes(app, product.entries(app)));
    await step('no dependency wants a newer Node.js', () => Promise.resolve().then(() => checkEngines(app)));
    await step('Node.js 18 is told that it is too old', () => Promise.resolve(app).then(tryOldNode));
  }
  await step('npx zkl-server serves, and stops when asked', () => tryServer(app));
}

const args = process.argv.slice(2);
const named = args.filter((arg) => arg !== '--git');
const root = mkdtempSync(join(tmpdir(), 'zkl-app-'));
try {
  const folders = ['all', 'one'].map((name) => join(root, name)) as [string, string];
  for (const folder of folders) mkdirSync(folder);
  const products = args.includes('--git')
    ? [gitPackage()]
    : [await allPackages(folders[0]), await onePackage(folders[1])];
  for (const name of named.length === 0 ? ['npm'] : named) {
    for (const [index, product] of products.entries()) await tryApp(join(root, `${name}-${index}`), product, name);
  }
} finally {
  rmSync(root, { recursive: true, force: true });
}
