import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { openProcessCluster } from '@zkl/cli/cluster';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runStart } from './local-cluster/run-start.ts';
import { zkl } from './run-zkl.ts';

let folder: string;
let child: ChildProcess | undefined;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'zkl-start-'));
});
afterEach(async () => {
  child?.kill('SIGKILL');
  await openProcessCluster(join(folder, '.zkl')).then(
    (cluster) => cluster.destroy(),
    () => undefined,
  );
  await rm(folder, { recursive: true, force: true });
});

const start = (...args: string[]) => runStart(folder, args);

test("the script behind `npm start` passes on the user's arguments, and no others", () => {
  const bootstrap = fileURLToPath(new URL('../../tools/bootstrap.mjs', import.meta.url));
  const { status, stderr } = spawnSync(process.execPath, [bootstrap, 'start', '--typo'], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([2, expect.stringContaining('unknown arguments: --typo')]);
});

test('npm start takes --size, and refuses other arguments', async () => {
  expect((await once(start('--servers', '1').child, 'exit'))[0]).toBe(2);
  const one = start('--size', '1');
  child = one.child;
  expect((await one.line(/^endpoints (.+)$/))[1]!.split(',')).toHaveLength(1);
  await one.line(/serving until SIGTERM/);
  one.child.kill('SIGTERM');
  await once(one.child, 'exit');
  await rm(join(folder, '.zkl'), { recursive: true });
});

test('`npm start` without a terminal serves until SIGTERM, and keeps its data for the next start', async () => {
  const first = start();
  child = first.child;
  const endpoints = (await first.line(/^endpoints (.+)$/))[1]!.split(',');
  expect(endpoints).toHaveLength(3);
  const consoleUrl = (await first.line(/^web console: (.+)$/))[1]!;
  expect(await (await fetch(consoleUrl)).text()).toContain('<title>zkl console</title>');
  await first.line(/serving until SIGTERM/);
  {
    await using client = createClient({ endpoints });
    await client.register.write('kept');
  }

  // A second `npm start` uses the running cluster, and does not stop it when it exits.
  const second = start();
  await second.line(/the servers are already running/);
  await second.line(/serving until SIGTERM/);
  second.child.kill('SIGTERM');
  expect((await once(second.child, 'exit'))[0]).toBe(0);
  const read = await zkl(['read', '--json', '--folder', join(folder, '.zkl')]);
  expect(read.json()).toEqual([expect.objectContaining({ value: 'kept' })]);

  first.child.kill('SIGTERM');
  expect((await once(first.child, 'exit'))[0]).toBe(0);
  expect(first.lines.at(-1)).toBe('stopped server 1, 2, 3; the data is kept in ./.zkl');
  await using cluster = await openProcessCluster(join(folder, '.zkl'));
  expect((await cluster.status()).map(({ process }) => process)).toEqual(['stopped', 'stopped', 'stopped']);
});
