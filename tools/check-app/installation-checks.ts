/** The steps that use an installation. Each reports its result, and a failure fails the process. */
import { resolve } from 'node:path';
import { checkEngines } from './check-engines.ts';
import { checkTypes } from './check-types.ts';
import type { Project } from './scratch-project.ts';
import { tryBundles, tryChild } from './try-embedding.ts';
import { tryOldNode } from './try-old-node.ts';
import { tryServer } from './try-server.ts';

/** Runs and reports one step. Resolves with whether it succeeded. */
export async function step(what: string, work: () => unknown): Promise<boolean> {
  const startedMs = performance.now();
  try {
    await work();
    console.log(`ok    ${what} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
    return true;
  } catch (error) {
    const { stdout = '', message = String(error) } = error as Partial<Record<string, string>>;
    console.error(`FAIL  ${what}\n${message}\n${stdout}`);
    process.exitCode = 1;
    return false;
  }
}

export function install(project: Project, ...specifiers: readonly string[]): Promise<boolean> {
  const shown = specifiers.length > 3 ? `${specifiers.length} packages` : specifiers.join(' ');
  return step(`${project.manager} installs ${shown}`, () => project.add(...specifiers));
}

export async function useCommands(project: Project): Promise<void> {
  await step('npx zkl-server serves the client and npx zkl, and stops on SIGTERM', () => tryServer(project));
}

export async function useLibraries(project: Project): Promise<void> {
  await step('an ES module embeds a server and takes a lock', () => project.run(process.execPath, 'embed.js'));
  await step('CommonJS embeds a server and takes a lock', () => project.run(process.execPath, 'embed.cjs'));
  await step('a server in a child process ends with its application', () => tryChild(project));
  await step('bundles of esbuild embed a server', () => tryBundles(project));
  await step('a test cluster survives the loss of its leader', () => project.run(process.execPath, 'cluster.js'));
  await step("adapters use the application's client, and refuse another release", () =>
    project.run(process.execPath, 'adapters.js'),
  );
}

/** Needs `@types/node` in the project. */
export async function compile(project: Project): Promise<void> {
  const tsc = resolve('node_modules/typescript/bin/tsc');
  await step('both module formats compile', () => project.run(process.execPath, tsc, '-p', 'tsconfig.json'));
}

export async function loadEntries(project: Project, entries: readonly string[]): Promise<void> {
  const program = `for (const entry of ${JSON.stringify(entries)}) { require(entry); import(entry); }`;
  await step(`${entries.length} entry points load with require and import`, () =>
    project.run(process.execPath, '--input-type=commonjs', '--eval', program),
  );
}

/** The slower checks, whose results do not depend on the package manager. */
export async function checkThoroughly({ directory }: Project, entries: readonly string[]): Promise<void> {
  await step('every entry point has types in each kind of project', () => checkTypes(directory, entries));
  await step('no dependency needs a newer Node.js', () => checkEngines(directory));
  await step('the commands reject Node.js 24', () => tryOldNode(directory));
}
