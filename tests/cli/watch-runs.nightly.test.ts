import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../support/local-cluster.ts';
import { startZkl, zkl } from './run-zkl.ts';

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-watch-runs-'));
  cluster = await startLocalCluster({ size: 1, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const client = () => createClient({ endpoints: cluster.endpoints });
const words = (
  path: string,
  options: readonly string[],
  command: readonly string[],
  { folder } = cluster,
): string[] => ['watch', path, '--json', '--folder', folder, ...options, '--', ...command];
/** A program that appends its environment and input to a file as JSON, and then runs `then`. */
const noteIn = (file: string, then = ''): string[] => [
  'node',
  '-e',
  `const { ZKL_PATH: path, ZKL_EVENT: event, ZKL_VALUE: value, ZKL_VERSION: version } = process.env;
   const fs = require('fs');
   const note = (what) => fs.appendFileSync(${JSON.stringify(file)}, JSON.stringify(what) + '\\n');
   note({ path, event, value, version, input: fs.readFileSync(0).toString('hex') });
   ${then}`,
];
const hex = (text: string): string => Buffer.from(text).toString('hex');

async function notesIn(file: string, count: number): Promise<Record<string, unknown>[]> {
  const notes = async () => {
    const text = await readFile(file, 'utf8').catch(() => '');
    const lines = text.split('\n').filter((line) => line !== '');
    return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  };
  await expect.poll(notes, { timeout: 30_000 }).toHaveLength(count);
  return notes();
}

describe('`zkl watch` with a command', () => {
  test('`watch` passes the value to its command in the environment and on stdin, and reports its exit code', async () => {
    await using writer = client();
    const text = '$(touch /tmp/x) "`\'; é';
    await writer.create('/value', text);
    const file = join(parent, 'value');
    await using running = startZkl(words('/value', [], noteIn(file, 'process.exit(7)')));
    await notesIn(file, 1);
    expect(await running.line(({ event }) => event === 'ended')).toMatchObject({ path: '/value', exitCode: 7 });
    await writer.set('/value', Uint8Array.of(0xff, 0, 1));
    await notesIn(file, 2);
    await writer.delete('/value');
    expect(await notesIn(file, 3)).toEqual([
      { path: '/value', event: 'start', value: text, version: '0', input: hex(text) },
      { path: '/value', event: 'set', version: '1', input: 'ff0001' },
      { path: '/value', event: 'deleted', input: '' },
    ]);
    expect(await running.stop()).toBe(0);
  });

  test('`watch` never runs its command twice at a time, and coalesces changes into one more run', async () => {
    await using writer = client();
    await writer.create('/once', 'a');
    const [file, go] = [join(parent, 'once'), join(parent, 'go')];
    const untilGo = `setInterval(() => fs.existsSync(${JSON.stringify(go)}) && process.exit(0), 20)`;
    await using running = startZkl(words('/once', ['--count', '5'], noteIn(file, untilGo)));
    await notesIn(file, 1);
    for (const value of ['b', 'c', 'd', 'e', 'f']) await writer.set('/once', value);
    await notesIn(file, 1);
    await writeFile(go, '');
    expect(await running.ended).toBe(0);
    expect((await notesIn(file, 2)).map(({ value }) => value)).toEqual(['a', 'f']);
  });

  test('`watch` of a subtree passes all paths to its command at first, and then the changed ones', async () => {
    await using writer = client();
    await writer.create('/many');
    await writer.create('/many/a b');
    const file = join(parent, 'many');
    await using running = startZkl(words('/many', ['--scope', 'subtree', '--count', '2'], noteIn(file)));
    await notesIn(file, 1);
    await running.line(({ event }) => event === 'ended');
    await writer.transaction().create('/many/c').delete('/many/a b').commit();
    expect(await running.ended).toBe(0);
    const inputs = (await notesIn(file, 2)).map(({ input }) => Buffer.from(String(input), 'hex').toString());
    expect(inputs).toEqual(['/many\n/many/a b\n', '/many/c\n/many/a b\n']);
  });

  test('`watch` runs its command for a change after the server has restarted', async () => {
    await using other = await startLocalCluster({ size: 1, folder: join(parent, 'other', '.zkl') });
    await using writer = createClient({ endpoints: other.endpoints });
    await writer.create('/lost', '1');
    const file = join(parent, 'lost');
    await using running = startZkl(words('/lost', ['--count', '1'], noteIn(file), other));
    await notesIn(file, 1);
    await other.kill(1);
    await other.restart(1);
    await writer.set('/lost', '2');
    expect(await running.ended).toBe(0);
    expect((await notesIn(file, 2)).map(({ value }) => value)).toEqual(['1', '2']);
  });

  test('`watch` forwards SIGTERM to its command, and waits for it', async () => {
    await using writer = client();
    await writer.create('/told');
    const file = join(parent, 'told');
    const slowly = `process.on('SIGTERM', () => setTimeout(() => (note('done'), process.exit(4)), 500));
      note('ready'); setInterval(() => 0, 1000)`;
    await using running = startZkl(words('/told', [], noteIn(file, slowly)));
    await notesIn(file, 2);
    running.kill('SIGTERM');
    expect(await running.ended).toBe(0);
    expect((await notesIn(file, 3)).at(-1)).toBe('done');
    expect(await running.line(({ event }) => event === 'ended')).toMatchObject({ exitCode: 4 });
  });

  test('`watch --restart` stops and restarts its command on each change', async () => {
    await using writer = client();
    await writer.create('/again', '1');
    const file = join(parent, 'again');
    await using running = startZkl(words('/again', ['--restart'], noteIn(file, 'setInterval(() => 0, 1000)')));
    await notesIn(file, 1);
    await writer.set('/again', '2');
    expect((await notesIn(file, 2)).map(({ value }) => value)).toEqual(['1', '2']);
    expect(await running.line(({ event }) => event === 'ended')).toMatchObject({ signal: 'SIGTERM', exitCode: 143 });
    expect(await running.stop()).toBe(0);
  });

  test('the example in the help of `watch` keeps its file while the znode is missing', async () => {
    const help = await zkl(['help', 'watch']);
    const script = /sh -c '(.*app\.conf.*)'/.exec(help.stdout)![1]!;
    const file = join(parent, 'app.conf');
    await writeFile(file, 'old');
    const command = ['sh', '-c', `cd "$0"; nginx() { :; }; ${script}`, parent];
    await using running = startZkl(words('/conf', ['--count', '1'], command));
    await running.line(({ event }) => event === 'ended');
    expect(await readFile(file, 'utf8')).toBe('old');
    await using writer = client();
    await writer.create('/conf', 'new');
    expect(await running.ended).toBe(0);
    expect(await readFile(file, 'utf8')).toBe('new');
  });

  test('`watch` exits with an error if its command cannot be started', async () => {
    const run = await zkl(words('/', [], ['./there is none']));
    expect(run.code).toBe(1);
    expect(run.json().at(-1)).toMatchObject({ ok: false, error: { code: 'COMMAND_NOT_STARTED' } });
  });

  test('`watch --restart` requires a command, and --data excludes one', async () => {
    const at = ['--folder', cluster.folder];
    const [none, both] = await Promise.all([
      zkl(['watch', '/', '--restart', ...at]),
      zkl(['watch', '/', '--data', ...at, '--', 'true']),
    ]);
    expect([none.code, none.stderr]).toEqual([2, expect.stringContaining('--restart requires a command')]);
    expect([both.code, both.stderr]).toEqual([2, expect.stringContaining('--data cannot be combined with a command')]);
  });
});
