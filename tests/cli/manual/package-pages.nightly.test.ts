import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { run } from '../run-zkl.ts';

/** Runs the programs in each package's README, which are the first that npm users try. */
const root = new URL('../../../', import.meta.url);
const programs = async (name: string): Promise<string[]> => {
  const page = await readFile(new URL(`packages/${name}/README.md`, root), 'utf8');
  return [...page.matchAll(/^```(?:js|ts)\n(.*?)^```/gms)].map((match) => match[1]!);
};

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-pages-'));
  await symlink(fileURLToPath(new URL('node_modules', root)), join(parent, 'node_modules'));
  cluster = await startLocalCluster({ size: 1, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

test.each([
  ['client-sdk', /^the report is made here, with token \d+\ncalling Exists\n$/],
  ['consensus', /^server [123] leads, and the list has length 1\n$/],
  ['log-store', /^\[ 'milk', 'eggs' \]\n$/],
  ['protocol', /^server 1 answers\n$/],
  ['server', /^\d+ \w+\n$/],
  ['state-machine', /kind: 'created'.*ephemeralOwner/s],
  ['wire', /^6 bytes\n.*kind: 'create'/s],
])('the programs in the README of @zkl/%s run', async (name, printed) => {
  let stdout = '';
  for (const [index, program] of (await programs(name)).entries()) {
    const file = join(parent, `${name}-${index}.mjs`);
    const local = program
      .replaceAll('127.0.0.1:7001', cluster.endpoints[0]!)
      .replace(/'\.\/(data|log)'/, (_, folder: string) => JSON.stringify(join(parent, folder)));
    await writeFile(file, local);
    const done = await run(file, []);
    expect([done.code, done.stderr]).toEqual([0, '']);
    stdout += done.stdout;
  }
  expect(stdout).toMatch(printed);
});

test('the state machine in the README of @zkl/consensus restores its snapshot from pieces', async () => {
  const check = `stateMachine.apply({ payload: joinOperations([Buffer.from('é')], 2) });
    const { value } = stateMachine.snapshot().next();
    await stateMachine.restore((async function* () { yield value.subarray(0, 3); yield value.subarray(3); })());
    console.log(list);`;
  const [program = ''] = await programs('consensus');
  const [imports] = program.split('\n\n');
  const machine = /let list.*?^ {2}};/ms.exec(program)?.[0];
  const file = join(parent, 'snapshot.mjs');
  await writeFile(file, [imports, "import { joinOperations } from '@zkl/consensus';", machine, check].join('\n'));
  expect(await run(file, [])).toMatchObject({ stdout: "[ 'é' ]\n", stderr: '' });
});

test('the README of @zkl/consensus prints the test of the ledger example', async () => {
  const read = (path: string): Promise<string> => readFile(new URL(path, root), 'utf8');
  const source = await read('examples/own-state-machine/ledger.test.ts');
  expect(await read('packages/consensus/README.md')).toContain(source.replace(/^(?=.)/gm, '  '));
});
