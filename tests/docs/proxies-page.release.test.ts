/** Runs the configurations of docs/operating/proxies.md in nginx, in front of three servers. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:http2';
import { startProcessCluster, type ProcessCluster } from '@zkl/cli/cluster';
import { createClient, withLock, type Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nginxPath, startNginxWith } from '../browser/nginx.ts';
import { blocksOf, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startCluster, type Cluster } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { eventually, PATIENCE_MS, until } from '../support/until.ts';

const page = await readPage('docs/operating/proxies.md');
const GRPC = blocksOf(page).find(({ text }) => text.includes('grpc_pass'))!.text;
const TCP = blocksOf(page).find(({ text }) => text.startsWith('stream {'))!.text;

function onLoopback(configuration: string, port: number, endpoints: readonly string[]): string {
  const local = configuration
    .replace(/listen \d+/, `listen 127.0.0.1:${port}`)
    .replace(/10\.0\.0\.(\d):7001/g, (_, id: string) => endpoints[Number(id) - 1]!);
  // Whatever the page says, nginx must use no address other than loopback.
  expect(local).not.toMatch(/^ *(listen|server) (?!127\.0\.0\.1:|\{)/m);
  return local;
}

describe.skipIf(nginxPath === undefined)("behind nginx with the manual's TCP configuration", () => {
  const cleanup = new Cleanup();
  let cluster: ProcessCluster;
  let address: string;
  beforeAll(async () => {
    cluster = await startProcessCluster({ folder: await temporaryDirectory(cleanup), size: 3 });
    cleanup.add(() => cluster.destroy());
    const port = await freePort();
    await startNginxWith(cleanup, port, onLoopback(TCP, port, cluster.endpoints));
    address = `127.0.0.1:${port}`;
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  function connectTo(endpoints: readonly string[]): Client {
    const client = createClient({ endpoints, discover: false, timeoutMs: PATIENCE_MS });
    cleanup.add(() => client.close());
    return client;
  }

  test('HTTP/1.1 reads what a client has written', async () => {
    await connectTo([address]).put('/plain', 'value');
    const response = await fetch(`http://${address}/zkl.v1.ZnodeService/Get`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ path: '/plain' }),
    });
    expect(await response.text()).toContain(btoa('value'));
  });

  /** Freezes a server until a session has expired whose client knows no other server. */
  async function freeze(id: number): Promise<void> {
    const endpoint = cluster.endpoints[id - 1]!;
    const session = await connectTo([endpoint]).session();
    await session.create(`/frozen-${id}`, null, { mode: 'ephemeral' });
    const observer = connectTo(cluster.endpoints.filter((other) => other !== endpoint));
    await cluster.kill(id, 'SIGSTOP');
    try {
      await until('the expiry', async () => (await observer.exists(`/frozen-${id}`)) === undefined);
    } finally {
      await cluster.kill(id, 'SIGCONT');
    }
    await cluster.serving();
  }

  test('six holders keep their locks while each server is frozen in turn', async () => {
    const hold = (count: number): Promise<void> =>
      withLock(connectTo([address]), `/locks/${count}`, async ({ signal }) => {
        if (count > 1) await hold(count - 1);
        else for (const { id } of cluster.members) await freeze(id);
        expect(signal.aborted).toBe(false);
      });
    await hold(6);
  });
});

describe.skipIf(nginxPath === undefined)("behind nginx with the manual's gRPC configuration", () => {
  const cleanup = new Cleanup();
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster(cleanup, 3);
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  async function startProxy(configuration = GRPC) {
    const port = await freePort();
    const logFile = cluster.path(`nginx-${port}.log`);
    const local = onLoopback(configuration, port, Object.values(cluster.members));
    await startNginxWith(cleanup, port, local.replace('server {', `$& access_log ${logFile};`));
    return {
      port,
      client: (): Client =>
        cluster.client({
          endpoints: [`127.0.0.1:${port}`],
          discover: false,
          timeoutMs: PATIENCE_MS,
          sessionTimeoutMs: PATIENCE_MS,
        }),
      /** nginx logs a stream when it ends. The client's retries would hide that from a test. */
      cuts: async (): Promise<string[]> => (await readFile(logFile, 'utf8')).match(/.*\/Attach .*/g) ?? [],
    };
  }

  test.each([
    [1_000, 5_000],
    [10, 1 << 20],
  ])('%i concurrent writes of %i bytes are stored', async (count, bytes) => {
    const proxy = await startProxy();
    const client = proxy.client();
    const value = 'x'.repeat(bytes);
    await Promise.all(Array.from({ length: count }, (_, index) => client.put(`/${bytes}/${index}`, value)));

    expect((await client.exists(`/${bytes}`))?.numChildren).toBe(count);
    expect((await client.get(`/${bytes}/${count - 1}`)).text()).toBe(value);
    expect(await proxy.cuts()).toEqual([]);
  });

  test("a client has more sessions than nginx's default of 128 streams", async () => {
    const client = (await startProxy()).client();
    await client.create('/sessions');
    const join = async (_: unknown, index: number) =>
      (await client.session()).create(`/sessions/${index}`, null, { mode: 'ephemeral' });
    await eventually('the sessions', Promise.all(Array.from({ length: 150 }, join)));
    expect((await client.exists('/sessions'))?.numChildren).toBe(150);
  });

  test("an idle watch and a session outlast nginx's timeouts, which end a silent stream", async () => {
    const [watching, silent] = [await startProxy(), await startProxy()];
    const session = await (await startProxy()).client().session({ timeoutMs: 30_000 });
    await session.create('/idle', null, { mode: 'ephemeral' });
    const watch = watching.client().watch('/idle');
    await watch.ready();

    // This stream starts last, so its cut shows that the timeouts have passed for the others too.
    const client = silent.client();
    await client.get('/idle');
    await until('the cut of a silent stream', async () => (await silent.cuts()).length > 0, 2 * PATIENCE_MS);

    await client.set('/idle', 'changed');
    const event = await eventually('the event', watch[Symbol.asyncIterator]().next());
    expect(event.value).toMatchObject({ type: 'set', path: '/idle' });
    expect(await watching.cuts()).toEqual([]);
    expect(session.state).toBe('connected');
  });

  test("waits that outlast nginx's timeout exclude no server", async () => {
    const { port } = await startProxy(GRPC.replace('grpc_pass', 'grpc_read_timeout 5s; $&'));
    const connection = connect(`http://127.0.0.1:${port}`);
    cleanup.add(() => connection.destroy());
    async function acquire(path: string): Promise<unknown> {
      const request = connection.request({
        ':method': 'POST',
        ':path': '/zkl.v1.LockService/Acquire',
        'content-type': 'application/json',
      });
      request.end(JSON.stringify({ path, id: randomUUID(), ttlMs: 60_000, waitMs: 30_000 })).resume();
      const [headers] = (await once(request, 'response')) as [Record<string, unknown>];
      return headers[':status'];
    }
    expect(await acquire('/held')).toBe(200);
    expect(await Promise.all(cluster.ids.map(() => acquire('/held')))).toEqual([504, 504, 504]);
    expect(await acquire('/free')).toBe(200);
  });

  test('a holder keeps its lock while each server is killed in turn', async () => {
    const client = (await startProxy()).client();
    await withLock(client, '/lock', async ({ signal }) => {
      for (const id of cluster.ids) {
        await cluster.kill([id]);
        await client.put('/killed', String(id));
        await cluster.serve([id]);
      }
      expect(signal.aborted).toBe(false);
    });
  });
});
