import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { publicPackages, readManifest, unpack, type Manifest } from '../packages.ts';
import { runProgram } from '../run-program.ts';

/** `hidden`: the registry has accepted the version earlier, but does not show it yet. */
type Outcome = 'published' | 'exists' | 'hidden' | 'failed';
type Stdio = 'inherit' | 'pipe';

/**
 * How npm refuses a version that it is still scanning, or that its caches lack. Only the text tells
 * these from other refusals. "Cannot publish over previously published version", without "the", is
 * not one of them: that version was unpublished, and will never appear.
 */
const ALREADY_ACCEPTED = /cannot publish over (?:previously staged version|the previously published versions)/i;

/** What happened to each package, by name. */
export type Outcomes = ReadonlyMap<string, Outcome>;

/**
 * Publishes the `@zkl/...` packages, and the two packages that `npx zkl` and `npx zkl-server`
 * download in a project that lacks these commands. Needs a build.
 *
 * @param single - The tarball of the single package `zkl`.
 * @param options - Options for each `npm publish`.
 */
export async function publishAll(single: string, options: readonly string[], stdio: Stdio): Promise<Outcomes> {
  const unpacked = mkdtempSync(join(tmpdir(), 'zkl-publish-'));
  try {
    unpack(single, unpacked);
    // The root's package.json must be private in the repository, or Yarn 1 rejects its workspaces.
    const repositoryOnly = ['private', 'workspaces', 'scripts', 'devDependencies', 'overrides', 'allowScripts'];
    await runProgram('npm', ['pkg', 'delete', ...repositoryOnly], { cwd: unpacked, stdio });
    const workspaces = [...publicPackages().keys()].map((name) => `packages/${name}`);
    return await publishMissing([...workspaces, 'tools/release/zkl-server', unpacked], options, stdio);
  } finally {
    rmSync(unpacked, { recursive: true, force: true });
  }
}

/**
 * Publishes the packages whose versions the registry lacks, each after its dependencies. An
 * interrupted run therefore leaves only installable packages, and can be repeated.
 *
 * @throws at the first scoped package that fails. An unscoped one is only reported, because npm may
 *   refuse even a free name, and no package depends on it.
 */
export async function publishMissing(
  directories: readonly string[],
  options: readonly string[],
  stdio: Stdio,
): Promise<Outcomes> {
  const packages = directories.map((directory) => ({ ...readManifest(directory), directory: resolve(directory) }));
  const outcomes = new Map<string, Outcome>();
  for (const { name, version, directory } of dependenciesFirst(packages)) {
    try {
      const exists = await isPublished(name, version, options);
      outcomes.set(name, exists ? 'exists' : await publish(directory, options, stdio));
    } catch (cause) {
      if (name.startsWith('@'))
        throw new Error(
          `Publishing stopped at ${name}@${version}. Fix the cause, then repeat the command: it skips what is published.`,
          { cause },
        );
      outcomes.set(name, 'failed');
    }
  }
  return outcomes;
}

async function publish(directory: string, options: readonly string[], stdio: Stdio): Promise<Outcome> {
  try {
    await runProgram('npm', ['publish', directory, ...options], {
      // npm asks for the second factor only if its input and output are a terminal.
      stdio: [stdio, stdio, 'pipe'],
      onStderr: (text) => {
        if (stdio === 'inherit') process.stderr.write(text);
      },
    });
    return 'published';
  } catch (error) {
    if (ALREADY_ACCEPTED.test(String(error))) return 'hidden';
    throw error;
  }
}

function dependenciesFirst<T extends Manifest>(packages: readonly T[]): T[] {
  const unvisited = new Map(packages.map((manifest) => [manifest.name, manifest]));
  const visit = (name: string): T[] => {
    const manifest = unvisited.get(name);
    if (manifest === undefined) return [];
    unvisited.delete(name);
    return [...Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }).flatMap(visit), manifest];
  };
  return packages.flatMap(({ name }) => visit(name));
}

/** A failed lookup counts as false: `npm publish` reports the cause, and replaces no version. */
function isPublished(name: string, version: string, options: readonly string[]): Promise<boolean> {
  return runProgram('npm', ['view', `${name}@${version}`, 'version', ...options]).then(
    (output) => output.includes(version),
    () => false,
  );
}
