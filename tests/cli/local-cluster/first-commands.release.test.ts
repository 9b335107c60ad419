import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { openProcessCluster } from '@zkl/cli/cluster';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { runStart } from './run-start.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const TIMEOUT = { timeout: 240_000 };

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'zkl-first-'));
  return async () => {
    await (await openProcessCluster(join(folder, '.zkl')).catch(() => undefined))?.destroy();
    await rm(folder, { recursive: true, force: true });
  };
});

async function serve(...args: string[]): Promise<{ endpoints: string[]; stop: () => Promise<string | undefined> }> {
  const { child, line, lines } = runStart(folder, args);
  onTestFinished(() => void child.kill('SIGKILL'));
  await line(/serving until SIGTERM/);
  const stop = async (): Promise<string | undefined> => {
    child.kill('SIGTERM');
    expect((await once(child, 'close'))[0]).toBe(0);
    return lines.at(-1);
  };
  return { endpoints: (await line(/^endpoints (.+)$/))[1]!.split(','), stop };
}

test('`npm start` takes the sizes in any order, and keeps the znodes', TIMEOUT, async () => {
  const starts = [
    [[], 3],
    [['--size', '5'], 5],
    [[], 5],
    [['--size', '3'], 3],
  ] as const;
  for (const [index, [args, size]] of starts.entries()) {
    const { endpoints, stop } = await serve(...args);
    {
      await using client = createClient({ endpoints });
      await client.create(`/start-${index}`, 'kept');
      for (let earlier = 0; earlier <= index; earlier++)
        expect((await client.get(`/start-${earlier}`)).text()).toBe('kept');
      const { members } = await client.cluster.members();
      expect(members.map(({ role }) => role)).toEqual(Array.from({ length: size }, () => 'voter'));
    }
    await stop();
  }
});

test('`npm start -- --size 5` grows a running cluster, whose first start stops all five', TIMEOUT, async () => {
  const first = await serve();
  const second = await serve('--size', '5');
  expect(second.endpoints).toHaveLength(5);
  await second.stop();
  expect(await first.stop()).toBe('stopped server 1, 2, 3, 4, 5; the data is kept in ./.zkl');
});

test('the hints of a clone work in the shell of the system, and at the prompt of zkl', TIMEOUT, () => {
  // A user's shell lacks what npm has added to the PATH of this test.
  const PATH = process.env['PATH']!.replace(/[^:;]*node_modules[^:;]*[:;]/g, '');
  const run = (line: string, input = '') =>
    spawnSync(line, { cwd: ROOT, shell: true, encoding: 'utf8', env: { ...process.env, PATH }, input });
  const hintOf = (line: string): string => /`([^`]*zkl [^`]*)`/.exec(run(line).stderr)![1]!;
  const where = `--data-dir "${join(folder, '.zkl')}"`;

  const start = hintOf('npm start -- --typo');
  expect(run(`${start} --size 1 ${where}`)).toMatchObject({ status: 0 });
  const stop = hintOf(`${start} ${where}`);
  expect(stop).toMatch(/^npx --no-install zkl cluster stop --data-dir .*\.zkl['"]?$/);
  const shell = run(`npx --no-install zkl ${where}`, `zkl put /a zkl\nget /a\n${stop}\n`);
  expect(shell).toMatchObject({ status: 0, stdout: expect.stringMatching(/"zkl"[^]*stopped/) as string });
});
