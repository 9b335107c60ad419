import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { createClient, withLock } from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { expect, it } from 'vitest';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';

const RESTARTS = sample(10, 10, 100);

function start(cleanup: Cleanup, program: URL | string, ...words: string[]) {
  const child = spawn(process.execPath, [fileURLToPath(program), ...words], { stdio: ['pipe', 'pipe', 'inherit'] });
  cleanup.add(() => child.kill('SIGKILL'));
  return { child, exited: once(child, 'exit') };
}

it(
  'no job runs twice and none overlap while three processes are restarted in turn',
  { tags: 'signals', timeout: (RESTARTS + 10) * 20_000 },
  async () => {
    await using cleanup = new Cleanup();
    const program = await freshProgram('tests/sdk/programs/five-jobs.ts');
    const { endpoints } = cleanup.use(await Cluster.start(3));
    const journal = join(await temporaryDirectory(cleanup), 'journal');
    const services = await cleanup.use(createClient({ endpoints, timeoutMs: PATIENCE_MS })).mirror('/services');
    const startService = async (): Promise<() => Promise<void>> => {
      const { child, exited } = start(cleanup, program, endpoints.join(), journal);
      const isListed = (): boolean => services.get(`/services/app/${child.pid}`) !== undefined;
      await until(isListed);
      return async () => {
        child.kill('SIGTERM');
        expect(await eventually('the exit', exited)).toEqual([0, null]);
        await until(() => !isListed());
      };
    };
    const stops = await Promise.all([startService(), startService(), startService()]);
    for (let restart = 0; restart < RESTARTS; restart += 1) {
      await stops.shift()!();
      stops.push(await startService());
    }
    for (const stop of stops) await stop();

    const [running, started] = [new Set<string>(), new Set<string>()];
    const drained: Record<string, number> = {};
    const lines = (await readFile(journal, 'utf8')).trim().split('\n');
    for (const [event, name = ''] of lines.map((line) => line.split(' '))) {
      const kind = name.split('-')[0]!;
      if (event === 'drained') drained[kind] = (drained[kind] ?? 0) + 1;
      if (event !== 'start') running.delete(name);
      else {
        expect((kind === 'job' ? started : running).has(name), `${name} ran twice`).toBe(false);
        running.add(name);
        started.add(name);
      }
    }
    process.stdout.write(
      `${RESTARTS} restarts, ${lines.length / 2} runs; under way at SIGTERM: ${JSON.stringify(drained)}\n`,
    );
    expect([...running], 'work that was cut off').toEqual([]);
    if (RESTARTS >= 50) expect(Object.keys(drained).sort()).toEqual(['job', 'leader', 'lock', 'partition']);
  },
);

it.each([true, false])('an idle process exits although its server is frozen (stream: %s)', async (stream) => {
  await using cleanup = new Cleanup();
  const program = await freshProgram('tests/sdk/programs/idle-client.ts');
  const proxy = await TcpProxy.start(cleanup.use(await Cluster.start(1)).endpoints[0]!);
  cleanup.use(proxy);
  const query = `discover=false&stream=${stream}&timeoutMs=600000&attemptTimeoutMs=600000&sessionTimeoutMs=120000`;
  const { child, exited } = start(cleanup, program, `zkl://${proxy.address}/?${query}`);
  await eventually('the lock', once(child.stdout, 'data'));
  proxy.freeze();
  child.stdin.end();
  expect(await eventually('the exit', exited)).toEqual([0, null]);
});

it.each(['healthy', 'frozen'])(
  'a job that outlasts the shutdown finishes, and its process exits: %s',
  async (server) => {
    await using cleanup = new Cleanup();
    const program = await freshProgram('tests/sdk/programs/late-job.ts');
    const cluster = cleanup.use(await Cluster.start(1));
    const proxy = await TcpProxy.start(cluster.endpoints[0]!);
    cleanup.use(proxy);
    const client = cluster.client();
    const { child, exited } = await withLock(client, '/accounts/1', async () => {
      const started = start(cleanup, program, proxy.address);
      await until('the job to wait', async () => (await client.exists('/accounts/1'))?.numChildren === 2);
      if (server === 'frozen') proxy.freeze();
      return started;
    });
    const output = await eventually('the exit', text(child.stdout));
    expect(await exited).toEqual([0, null]);
    expect(output).toBe(server === 'healthy' ? 'billed 3: recorded' : 'billed 1: SESSION_EXPIRED');
    expect((await client.exists('/run-once/billing/done/1')) !== undefined).toBe(server === 'healthy');
  },
);
