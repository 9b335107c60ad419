import { execFile } from 'node:child_process';
import { readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { openProcessCluster } from '@zkl/cli/cluster';
import { createClient } from '@zkl/client-sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { until } from '../support/until.js';
import { startZkl } from './run-zkl.js';

const root = new URL('../../', import.meta.url);

/** The programs under test stand in for an installed package. */
const INSTALLED = `
npx() { if [ "$1" = zkl ]; then program=$CLI_PROGRAM_UNDER_TEST; else program=$ZKL_SERVER_PROGRAM; fi; shift; "$NODE" "$program" "$@"; }
node() { "$NODE" --import tsx --conditions @zkl/source "$@"; }
`;

const cleanup = new Cleanup();
let folder: string;
const openCluster = () => openProcessCluster(join(folder, '.zkl'));
beforeAll(async () => {
  folder = await temporaryDirectory(cleanup);
  await symlink(fileURLToPath(new URL('node_modules', root)), join(folder, 'node_modules'));
  cleanup.add(() =>
    openCluster().then(
      (cluster) => cluster.destroy(),
      () => undefined,
    ),
  );
});
afterAll(() => cleanup[Symbol.asyncDispose]());

function shell(line: string): Promise<{ code: unknown; text: string }> {
  const env = { ...startZkl.commandLine([]).options.env, NODE: process.execPath, no_proxy: '127.0.0.1' };
  return new Promise((resolve) => {
    execFile('sh', ['-c', INSTALLED + line], { cwd: folder, env }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, text: stdout + stderr }),
    );
  });
}

/** In the place of `sleep 10`: has the servers read the policy now. */
async function reloadPolicy(): Promise<void> {
  await using cluster = await openCluster();
  for (const { pid } of await cluster.status()) process.kill(pid!, 'SIGHUP');
  for (const endpoint of cluster.endpoints) {
    const credentials = { tokenFile: join(folder, 'deploy.token') };
    await using client = createClient({ endpoints: [endpoint], tls: cluster.tls, credentials });
    await until('the new policy', async () => (await client.cluster.whoami()).caller === 'deploy', 30_000);
  }
}

/** Runs a command, and compares it with its comment. Returns what it printed. */
async function runLine(line: string): Promise<string> {
  if (line === 'sleep 10') return reloadPolicy().then(() => '');
  const [, how, words = ''] = /# (prints|fails): (.*)$/.exec(line) ?? [];
  const { code, text } = await shell(line.replace(' --port-base 7001', ''));
  expect(code, `${line}\n${text}`).toBe(how === 'fails' ? 1 : 0);
  expect(text, line).toContain(words);
  return text;
}

test('the page on security: every command does what it says, on free ports', async () => {
  const page = await readFile(new URL('docs/security.md', root), 'utf8');
  let printed = '';
  for (const [, language, block = ''] of page.matchAll(/^```(\w+)\n(.*?)^```/gms)) {
    const text = block.replaceAll('127.0.0.1:7001', /127\.0\.0\.1:\d+/.exec(printed)?.[0] ?? '');
    if (language === 'sh') {
      for (const line of text.replaceAll('\\\n', '').trim().split('\n')) printed += await runLine(line);
      continue;
    }
    const content = text.replaceAll(
      /(\w+): \{ token: .*/g,
      (_, caller: string) => new RegExp(`${caller}: \\{ token.*`).exec(printed)![0],
    );
    await writeFile(join(folder, /^\S+ (\S+)/.exec(text)![1]!), content);
  }
  expect(printed).toContain('billing holds the lock');
});

test('a token file is private and never replaced, and its token is not printed', async () => {
  const { text } = await shell('npx zkl auth token 007 --out own.token');
  const file = join(folder, 'own.token');
  const token = await readFile(file, 'utf8');
  expect(text).toContain('"007": { token:');
  expect(text).not.toContain(token.trim());
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect((await shell('npx zkl auth token other --out own.token')).code).toBe(1);
  expect(await readFile(file, 'utf8')).toBe(token);
});
