// Runs the programs of docs/other-languages.md and the Python and Go examples through failures.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { acquireLease, type Client } from '@zkl/client-sdk';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, type Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { blocksOf, Project, readPage, type Command } from './follow-page.ts';
import { buildExamples, hasTools } from './language-examples.ts';

const JOINED = 'joined as ';
const WORKING = 'working with token ';
const RETRY_PROGRAM = `
import sys, uuid, grpc
from zkl.v1.lock_pb2 import AcquireRequest
from zkl.v1.lock_pb2_grpc import LockServiceStub
channel = grpc.insecure_channel(sys.argv[1], [("grpc.service_config", open("retry.json").read())])
try:
    for _ in range(3):
        LockServiceStub(channel).Acquire(AcquireRequest(path="/retry", id=str(uuid.uuid4()), ttl_ms=5000))
    print("OK")
except grpc.RpcError as error:
    print(error.code().name)
`;

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());

async function interrupt(command: Command): Promise<void> {
  command.kill('SIGINT');
  expect(await command.exited, command.output()).toBe(0);
}

// It needs none of the tools for gRPC.
test('the transaction of docs/other-languages.md creates and renews a TTL znode, as put does', async () => {
  await using own = new Cleanup();
  const [project, cluster] = [await Project.create(own), await startCluster(own, 1)];
  const section = /^## JSON over HTTP$.*?^## /ms.exec(await readPage('docs/other-languages.md'))![0];
  await project.follow(section, { edit: (text) => text.replaceAll('127.0.0.1:7001', cluster.endpoints[0]!) });
  const client = cluster.client();
  expect(await client.put('/beats/a', 'up', { ttlMs: 30_000 })).toMatchObject({ stat: { version: 2 } });
  await client.delete('/beats/a');
  await project.run('sh beat.sh');
  expect(await client.put('/beats/a', 'up', { ttlMs: 30_000 })).toMatchObject({ stat: { version: 1 } });
});

describe.skipIf(!hasTools)('docs/other-languages.md', () => {
  let project: Project;
  let cluster: Cluster;
  let client: Client;

  beforeAll(async () => {
    project = await buildExamples(cleanup);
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

  test('the retries of curl and gRPC fail over as the page says', async () => {
    await using own = new Cleanup();
    const minority = await startCluster(own, 2);
    const [alone, down] = minority.endpoints;
    await minority.kill([2]);
    const config = blocksOf(await readPage('docs/other-languages.md')).find(({ language }) => language === 'json')!;
    await project.save('retry.py', RETRY_PROGRAM);
    const grpc = async (policy: string, first: string | undefined): Promise<string> => {
      await project.save('retry.json', config.text.replace('round_robin', policy));
      return project.run(`python3 retry.py ipv4:${first},${cluster.endpoints[0]}`);
    };
    expect(await grpc('pick_first', down)).toBe('OK\n');
    expect(await grpc('pick_first', alone)).toBe('UNAVAILABLE\n');
    for (const first of [down, alone]) expect(await grpc('round_robin', first)).toBe('OK\n');

    // The addresses of one name share a port, so a second loopback address plays the bad server.
    const { port } = cluster.server(1).address;
    const bad = createServer((_, response) => response.writeHead(503).end()).listen(port, '127.0.0.2');
    own.add(() => void bad.close());
    await once(bad, 'listening');
    const curl = `curl -sSf --noproxy zkl --retry 2 --resolve zkl:${port}:127.0.0.2,127.0.0.1 zkl:${port}/zkl.v1.ZnodeService/Get --json '{"path": "/"}'`;
    await project.run(`! ${curl} # prints: 503`);
    await once(bad.close(), 'close');
    await project.run(curl);
  });

  describe('the locks in Python and Go', () => {
    const startAll = (parent: string, endpoints: readonly string[]): Command[] =>
      [`python3 work.py ${parent}/python 12000`, `./app lock ${parent}/go 12000`].map((line) =>
        project.start(`ZKL_ENDPOINTS=${endpoints.join(',')} exec ${line}`),
      );

    test('outlast their TTL while each server is killed, and are released at Ctrl-C', async () => {
      const holders = startAll('/kept', cluster.endpoints);
      for (const holder of holders) await holder.printed(WORKING);
      await acquireLease(client, '/unrenewed', { ttlMs: 11_000 });
      await killEachServer(() => client.put('/tick', ''));
      await untilQueued('/unrenewed', 0);
      const entries = () =>
        Promise.all(['python', 'go'].map(async (name) => (await client.exists(`/kept/${name}`))?.numChildren ?? 0));
      expect(await entries()).toEqual([1, 1]);
      for (const holder of holders) holder.kill('SIGINT');
      await Promise.all(holders.map(({ exited }) => exited));
      expect(await entries()).toEqual([0, 0]);
    });

    test('give up without any response from the cluster', async () => {
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      const holders = startAll('/cut-off', [proxy.address]);
      for (const holder of holders) await holder.printed(WORKING);
      proxy.muted = true;
      for (const holder of holders) await holder.printed('lost the lock');
    });

    test('report a server that fails, leave the queue at Ctrl-C, and fail if the lock is lost', async () => {
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      proxy.muted = true;
      const holders = startAll('/lost', [proxy.address, ...cluster.endpoints]);
      for (const holder of holders) {
        await holder.printed(WORKING);
        expect(holder.output()).toContain(`Acquire failed on ${proxy.address}`);
      }
      const waiters = startAll('/lost', cluster.endpoints);
      for (const name of ['python', 'go']) await untilQueued(`/lost/${name}`, 2);
      for (const waiter of waiters) waiter.kill('SIGINT');
      for (const name of ['python', 'go']) await untilQueued(`/lost/${name}`, 1);
      await client.deleteRecursive('/lost');
      for (const holder of holders) {
        expect(await holder.exited).toBe(1);
        expect(holder.output()).toContain('lost the lock');
      }
    });

    test('refuse endpoints with a chroot, which they would ignore', async () => {
      for (const failing of startAll('/chroot', [...cluster.endpoints, `${cluster.endpoints[0]}/app`])) {
        expect(await failing.exited).toBe(1);
        expect(failing.output()).toContain('in the path');
      }
    });

    test('exit on an error that is not retryable', async () => {
      for (const failing of startAll('no-slash', cluster.endpoints)) {
        expect(await failing.exited).toBe(1);
        expect(failing.output()).toContain('BAD_ARGUMENTS');
      }
    });
  });

  describe.each([
    ['python', 'python3 main.py'],
    ['go', './app'],
  ])('the client example in %s', (name, program) => {
    const start = (words: string, endpoints: readonly string[] = cluster.endpoints): Command =>
      project.start(`ZKL_ENDPOINTS=${endpoints.join(',')} exec ${program} ${words}`);

    test('a session survives while each server is killed, and a paused one gives up', async () => {
      const path = `/${name}/members`;
      const member = start(`join ${path}`);
      await member.printed(JOINED);
      // A session that was opened later expires first only if the other's heartbeats continue.
      const paused = start(`join /${name}/paused`);
      await paused.printed(JOINED);
      paused.kill('SIGSTOP');
      await killEachServer(() => client.put(`/${name}/tick`, ''));
      await untilQueued(`/${name}/paused`, 0);
      paused.kill('SIGCONT');
      await paused.printed('lost the session');
      expect(await client.exists(path)).toMatchObject({ numChildren: 1 });
      await interrupt(member);
      expect(await client.exists(path)).toMatchObject({ numChildren: 0 });
    });

    test('a create is applied once even if its response is lost', async () => {
      const path = `/${name}/lost`;
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      proxy.muteAfter = `${path}/member-`;
      const member = start(`join ${path}`, [proxy.address, cluster.endpoints[1]!]);
      await member.printed(JOINED);
      expect(proxy.muted).toBe(true);
      expect(await client.exists(path)).toMatchObject({ cversion: 1 });
      await interrupt(member);
    });

    test('a session that is cut off gives up without any response from the cluster', async () => {
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      const member = start(`join /${name}/cut-off`, [proxy.address]);
      await member.printed(JOINED);
      proxy.muted = true;
      await member.printed('lost the session');
    });

    test("the example's watch receives a write whose events exceed 4 MiB", async () => {
      await using own = new Cleanup();
      const roomy = await startCluster(own, 1, { limits: { historyBytesMax: 64 << 20 } });
      const writer = roomy.client({ timeoutMs: PATIENCE_MS });
      await Promise.all(Array.from({ length: 1_200 }, (_, n) => writer.put(`/large/${'x'.repeat(4_000)}${n}`, '')));
      const watcher = start('watch /large', roomy.endpoints);
      await watcher.printed('=]\n');
      await writer.deleteRecursive('/large');
      await watcher.printed('[]\n');
      await interrupt(watcher);
    });

    test('the example exits on an error that is not retryable', async () => {
      for (const command of ['join', 'watch']) {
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
    for (const program of ['python3 work.py', './app lock'])
      await project.run(
        `env ZKL_CA_FILE=.zkl/tls/ca.pem ZKL_TOKEN=$(cat app.token) ${program} /tls 1 # prints: ${WORKING}`,
      );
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
      await project.run(`${program} join /secured # runs, and prints: ${JOINED}`);
  });
});
