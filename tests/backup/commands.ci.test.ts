// Tests `zkl backup` against three server processes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createClient, type Client } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import { verifyBackup } from '@zkl/server/backup';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { startZkl, zkl } from '../cli/run-zkl.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';
import { addBulk, textIn, zxidOf } from './support.ts';

const SLOW = ['--limits-snapshot-bytes-per-second', `${4 << 20}`, '--timing-election-timeout-ms', '3000'];
const cleanup = new Cleanup();
let cluster: ProcessCluster;
let client: Client;
let backup: string[];
let folder: string;

beforeAll(async () => {
  cluster = await ProcessCluster.of(cleanup, 3);
  await cluster.serve([1, 2, 3], ...SLOW);
  client = cluster.client(1, 2, 3);
  backup = ['--endpoints', Object.values(cluster.members).join(','), 'backup'];
  await client.create('/a', 'first');
  await addBulk(client, 20);
});
beforeEach(async () => void (folder = await temporaryDirectory(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

/** Runs a bash command line in the test's directory. `"$@"` stands for `zkl backup`. */
async function inShell(line: string) {
  const { command, args, options } = startZkl.commandLine(backup);
  const child = spawn('bash', ['-o', 'pipefail', '-c', line, 'bash', command, ...args], { ...options, cwd: folder });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return { code: child.exitCode, stdout, stderr };
}

it('`backup save` writes into a directory, and `backup verify` detects a flipped bit', async () => {
  const [saved] = (await zkl([...backup, 'save', `${folder}/new/`, '--keep', '7', '--fresh', '--json'])).json();
  const path = saved?.['path'] as string;
  expect((await zkl(['backup', 'verify', `${folder}/new`])).stdout).toContain(`${path} is intact`);
  const bytes = await readFile(path);
  bytes[1_050_000]! ^= 4;
  await writeFile(path, bytes);
  const refused = await zkl(['backup', 'verify', path]);
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/BACKUP_DAMAGED.*bytes 10\d{5} to 11\d{5}/);
});

it('`backup save` writes to a pipe, and fails if the pipe closes or the disk is full', async () => {
  expect((await inShell('"$@" save - | "$@" verify -')).stdout).toContain('22 znodes');
  const full = await inShell('echo old > a.zklb; ulimit -f 512; "$@" save a.zklb');
  expect(full).toMatchObject({ code: 1, stderr: expect.stringContaining('writing to a.zklb failed') as string });
  expect([await readdir(folder), await readFile(join(folder, 'a.zklb'), 'utf8')]).toEqual([['a.zklb'], 'old\n']);
  const { leaderId } = await client.cluster.members();
  expect(await inShell(`"$@" save - --server ${leaderId} | head -c 4`)).toMatchObject({ code: 1, stdout: 'ZKLB' });
});

it('a backup restarts on another server if its source is killed', async () => {
  const { leaderId } = await client.cluster.members();
  const asked = leaderId === 1 ? 2 : 1;
  const file = join(folder, 'a.zklb');
  // Give the client only one follower, so that the backup is read from that one.
  await using ofTwo = createClient({ endpoints: [asked, leaderId].map((id) => cluster.members[id]!), discover: false });
  const saving = saveBackup(ofTwo, file);
  await until('the first page', async () => {
    const [part] = await readdir(folder);
    return part !== undefined && (await stat(join(folder, part))).size > 0;
  });
  await cluster.stop([asked], 'SIGKILL');
  expect((await saving).serverId).toBe(leaderId);
  expect([await readdir(folder), await textIn(file, '/a')]).toEqual([['a.zklb'], 'first']);
  await cluster.serve([asked], ...SLOW);
});

it('`backup follow` leaves no gap when it, the followers or the leader are killed', async () => {
  const words = [...backup, 'follow', folder, '--json'];
  const written = new Map<string, bigint>();
  const write = async (value: string) =>
    written.set(value, (await client.set('/a', value, { timeoutMs: 60_000 })).zxid);
  await using first = startZkl(words);
  await first.line(({ kind }) => kind === 'following');
  await write('before its kill');
  first.kill('SIGKILL');
  await first.ended;
  await write('after its kill');
  await using second = startZkl(words);
  await second.line(({ kind }) => kind === 'following');
  const { leaderId } = await client.cluster.members();
  for (const id of [...[1, 2, 3].filter((other) => other !== leaderId), leaderId]) {
    await cluster.stop([id], 'SIGKILL');
    await write(`without ${id}`);
    await until('the write to be followed', async () => (await textIn(folder, '/a')) === `without ${id}`);
    if (id !== leaderId) await cluster.serve([id], ...SLOW);
  }
  expect(await second.stop()).toBe(0);
  expect(await verifyBackup(folder)).toHaveLength(1);
  for (const [value, zxid] of written) expect(await textIn(folder, '/a', { zxid: zxidOf(zxid) })).toBe(value);
});
