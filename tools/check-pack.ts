/**
 * Packs every public package as `npm publish` would, and checks the result with publint, "are the
 * types wrong", and an import and a require of every entry point. Needs a build, but no network.
 */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { formatMessage } from 'publint/utils';
import { publint } from 'publint';
import { entriesOf, packAll, readManifest, unpack, type Manifest, type Packed } from './packages.ts';
import { runProgram } from './run-program.ts';

// Inside the repository, so that the packages find their dependencies in its node_modules.
const folder = resolve('reports/pack');
const modules = join(folder, 'node_modules');

function install({ name, filename }: Packed): Manifest {
  unpack(join(folder, filename), join(modules, name));
  return readManifest(join(modules, name));
}

async function lint(packed: Packed): Promise<string[]> {
  const bytes = readFileSync(join(folder, packed.filename));
  const tarball = bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.byteLength);
  const { messages, pkg } = await publint({ strict: true, pack: { tarball } });
  return messages.flatMap((message) => formatMessage(message, pkg, { color: false }) ?? []);
}

async function tryCommand(command: string, args: readonly string[], what: string): Promise<string[]> {
  try {
    await runProgram(command, args, { cwd: folder });
    return [];
  } catch (error) {
    return [`${what}: ${(error as Error).message.trim()}`];
  }
}

async function check(packed: Packed, manifest: Manifest): Promise<string[]> {
  const entries = entriesOf(manifest);
  const files = new Set(packed.files.map(({ path }) => path));
  const problems = Object.values(manifest.bin ?? {})
    .filter((path) => !files.has(path))
    .map((path) => `${path}, a command, is not in the package: build first`);
  problems.push(...(await lint(packed)));
  if (entries.length > 0) {
    problems.push(...(await tryCommand('attw', [packed.filename, '--profile=node16', '--no-color'], 'types')));
  }
  for (const entry of entries) {
    const imported = `await import(${JSON.stringify(entry)})`;
    problems.push(...(await tryCommand(process.execPath, ['--input-type=module', '-e', imported], `import ${entry}`)));
    // These entry points import vitest, which cannot be loaded with `require`.
    if (entry.endsWith('/testing')) continue;
    const required = `require(${JSON.stringify(entry)})`;
    problems.push(
      ...(await tryCommand(process.execPath, ['--input-type=commonjs', '-e', required], `require ${entry}`)),
    );
  }
  return problems;
}

rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
const unpacked = (await packAll(folder)).map((packed) => ({ packed, manifest: install(packed) }));
for (const { packed, manifest } of unpacked) {
  const problems = await check(packed, manifest);
  console.log(`${packed.name}: ${problems.length === 0 ? `${packed.files.length} files, clean` : 'not clean'}`);
  for (const problem of problems) console.error(`  ${problem}`);
  if (problems.length > 0) process.exitCode = 1;
}
