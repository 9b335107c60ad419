// Builds the Python and Go programs of docs/other-languages.md, and runs them through failures.
import { spawnSync } from 'node:child_process';
import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { startCluster, type Cluster } from '../support/cluster.js';
import { PATIENCE_MS, until } from '../support/until.js';
import { Project, readPage, ROOT, type Command } from './follow-page.js';

const hasTools = spawnSync('sh', ['-c', 'command -v grpc_python_plugin && command -v protoc-gen-go-grpc']).status === 0;
const HOLDING = 'holding the lock, with token ';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());

/** A project with Debian's libraries. Those for Go work only in GOPATH mode. */
async function createProject(): Promise<Project> {
  const project = await Project.create(cleanup, 'src/example.com/app');
  await project.addProgram('python3', 'exec /usr/bin/python3 "$@"');
  await project.run(`export GOPATH=${join(project.directory, '../../..')}:/usr/share/gocode`);
  for (const setting of ['GO111MODULE=off', 'CGO_ENABLED=0']) await project.run(`export ${setting}`);
  // A copy of the files stands in for installing @zkl/protocol.
  await project.addProgram('npm', 'true');
  const proto = 'proto/zkl/v1';
  await cp(join(ROOT, proto), join(project.directory, 'node_modules/@zkl/protocol', proto), { recursive: true });
  return project;
}

async function tokenOf(holder: Command): Promise<bigint> {
  await holder.printed(HOLDING);
  return BigInt(await until(() => /token (\d+)\n/.exec(holder.output())?.[1]));
}

async function interrupt(command: Command): Promise<void> {
  command.kill('SIGINT');
  expect(await command.exited, command.output()).toBe(0);
}

describe.skipIf(!hasTools)('docs/other-languages.md', () => {
  let project: Project;
  let cluster: Cluster;
  let client: Client;

  beforeAll(async () => {
    project = await createProject();
    await project.follow(await readPage('docs/other-languages.md'));
    await project.run('npx zkl cluster destroy');
    cluster = await startCluster(cleanup, 3, { limits: { historyChangesMax: 100 } });
    client = cluster.client({ timeoutMs: PATIENCE_MS });
  });

  const untilQueued = (path: string, count: number) =>
    until(`${count} contenders`, async () => (await client.exists(path))?.numChildren === count);

  async function killEachServer(whileDown: () => Promise<unknown>): Promise<void> {
    for (const id of cluster.ids) {
      await cluster.kill([id]);
      await whileDown();
      await cluster.start(id);
      await cluster.untilUp(cluster.ids);
    }
  }

  test('the Go example is formatted with gofmt', async () => {
    expect(await project.run('gofmt -d *.go')).toBe('');
  });

  describe.each([
    ['python', 'python3 main.py'],
    ['go', './app'],
  ])('the client example in %s', (name, program) => {
    const start = (words: string, endpoints: readonly string[] = cluster.endpoints): Command =>
      project.start(`ZKL_ENDPOINTS=${endpoints.join(',')} exec ${program} ${words}`);

    test("the example's lock and the SDK's exclude each other while each server is killed", async () => {
      const path = `/${name}/locks/shared`;
      await using session = await client.session({ timeoutMs: PATIENCE_MS });
      const first = await new Lock(session, path).acquire();
      const holder = start(`lock ${path}`);
      await untilQueued(path, 2);
      await killEachServer(() => client.put(`/${name}/tick`, ''));
      expect(holder.output()).toBe('');

      await first.release();
      const token = await tokenOf(holder);
      let isAcquired = false;
      const third = new Lock(session, path).acquire().finally(() => (isAcquired = true));
      await untilQueued(path, 2);
      // A session that was opened later expires first only if the holder's heartbeats continue.
      const silent = start(`lock /${name}/locks/silent`);
      await tokenOf(silent);
      silent.kill('SIGKILL');
      await killEachServer(() => client.put(`/${name}/tick`, ''));
      await untilQueued(`/${name}/locks/silent`, 0);
      expect(isAcquired).toBe(false);

      await interrupt(holder);
      expect(await client.exists(path)).toMatchObject({ numChildren: 1 });
      expect(token).toBeGreaterThan(first.token);
      expect((await third).token).toBeGreaterThan(token);
    });

    test("the example's lock creates one queue entry even if the create's response is lost", async () => {
      const path = `/${name}/locks/lost`;
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      proxy.muteAfter = `${path}/lock-`;
      const holder = start(`lock ${path}`, [proxy.address, cluster.endpoints[1]!]);
      const token = await tokenOf(holder);
      expect(proxy.muted).toBe(true);
      expect(await client.exists(path)).toMatchObject({ cversion: 1, pzxid: token });
      await interrupt(holder);
    });

    test('a holder and its waiters that were paused until their sessions expired give up', async () => {
      const path = `/${name}/locks/paused`;
      const holder = start(`lock ${path}`);
      await tokenOf(holder);
      const waiter = start(`lock ${path}`);
      await untilQueued(path, 2);
      // This waiter is paused before it has the response to its create.
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      proxy.muteAfter = `${path}/lock-`;
      const joiner = start(`lock ${path}`, [proxy.address, cluster.endpoints[1]!]);
      await untilQueued(path, 3);
      const all = [holder, waiter, joiner];
      for (const each of all) each.kill('SIGSTOP');
      await untilQueued(path, 0);
      for (const each of all) each.kill('SIGCONT');
      expect(await Promise.all(all.map(({ exited }) => exited))).toEqual([1, 1, 1]);
      expect(holder.output()).toContain('lost the lock');
      for (const each of [waiter, joiner]) {
        expect(each.output()).toContain('lost the place in the queue');
        expect(each.output()).not.toContain(HOLDING);
      }
    });

    test('a lock holder that is cut off gives up without any response from the cluster', async () => {
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      const holder = start(`lock /${name}/locks/cut-off`, [proxy.address]);
      await tokenOf(holder);
      proxy.muted = true;
      await holder.printed('lost the lock');
    });

    test('the example exits on an error that is not retryable', async () => {
      for (const command of ['lock', 'watch']) {
        const failing = start(`${command} no-slash`);
        expect(await failing.exited).toBe(1);
        expect(failing.output()).toContain('BAD_ARGUMENTS');
      }
    });

    test("the example's watch reports every change once while each server is killed", async () => {
      const path = `/${name}/watched`;
      await client.put(`${path}/n`, '0');
      const watcher = start(`watch ${path}`);
      await watcher.printed('n=0]\n');
      let count = 0;
      await killEachServer(async () => {
        // The watcher is paused, so these changes can only come from the next server's history.
        watcher.kill('SIGSTOP');
        for (let i = 0; i < 5; i++) await client.set(`${path}/n`, String(++count));
        watcher.kill('SIGCONT');
        await watcher.printed(`n=${count}]\n`);
      });
      await client.delete(`${path}/n`);
      await watcher.printed('[]\n');
      const values = Array.from({ length: count + 1 }, (_, n) => `[${path}/n=${n}]\n`);
      expect(watcher.output()).toBe(`${values.join('')}[]\n`);
      await interrupt(watcher);
    });

    test("the example's watch leaves a hanging server, and restarts if the change history is gone", async () => {
      const path = `/${name}/reset`;
      await client.put(`${path}/old`, 'x');
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      const watcher = start(`watch ${path}`, [proxy.address, cluster.endpoints[1]!]);
      await watcher.printed('old=x]\n');
      proxy.muted = true;
      watcher.kill('SIGSTOP');
      await client.delete(`${path}/old`);
      await Promise.all(Array.from({ length: 300 }, (_, n) => client.put(`${path}/new`, String(n))));
      watcher.kill('SIGCONT');
      await watcher.printed('new=299]\n');
      expect(watcher.output()).toBe(`[${path}/old=x]\n[${path}/new=299]\n`);
      await interrupt(watcher);
    });
  });

  test('the Python and Go examples connect with TLS and a token', async () => {
    await project.run('npx zkl cluster start --tls --size 1');
    const caller = /app: \{ token.*/.exec(await project.run('npx zkl auth token app --out app.token'))![0];
    await project.run('npx zkl cluster stop');
    const callers = `callers: { ops: { certificate: "zkl:ops" }, ${caller} }`;
    const grants = 'grants: [{ to: ops, path: /, allow: [admin] }, { to: app, path: /, allow: [read, write] }]';
    await project.save('.zkl/policy.yaml', `${callers}\n${grants}\ncluster: [{ to: ops, allow: [operate] }]\n`);
    await project.run('npx zkl cluster start');
    await using secured = await project.openCluster();
    await project.run(`export ZKL_ENDPOINTS=${secured.endpoints.join(',')}`);

    const read = (name: string): Promise<string> => readFile(join(project.directory, name), 'utf8');
    const credentials = `".zkl/tls/ca.pem", "${(await read('app.token')).trim()}"`;
    const python = (await read('client.py')).replace(
      /grpc\.insecure_channel\(.*?\)/,
      `secure_channel(each, options, ${credentials})`,
    );
    await project.save('client.py', `from secure import secure_channel\n${python}`);
    await project.save(
      'client.go',
      (await read('client.go')).replace(/grpc\.Dial\(.*/, `dialSecure(each, ${credentials})`),
    );
    await project.run('go build -o app .');
    for (const program of ['python3 main.py', './app'])
      await project.run(`${program} lock /secured # runs, and prints: ${HOLDING}`);
  });
});
