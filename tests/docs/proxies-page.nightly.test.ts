/** Runs the gRPC configuration of docs/operating/proxies.md in nginx, in front of three servers. */
import { readFile } from 'node:fs/promises';
import { withLock, type Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nginxPath, startNginxWith } from '../browser/nginx.js';
import { blocksOf, readPage } from '../cli/follow-page.js';
import { Cleanup } from '../support/cleanup.js';
import { startCluster, type Cluster } from '../support/cluster.js';
import { freePort } from '../support/ports.js';
import { eventually, PATIENCE_MS, until } from '../support/until.js';

const page = await readPage('docs/operating/proxies.md');
const CONFIGURATION = blocksOf(page).find(({ text }) => text.includes('grpc_pass'))!.text;

describe.skipIf(nginxPath === undefined)("behind nginx with the manual's configuration", () => {
  const cleanup = new Cleanup();
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster(cleanup, 3);
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  async function startProxy() {
    const port = await freePort();
    const logFile = cluster.path(`nginx-${port}.log`);
    const local = CONFIGURATION.replace(/listen \d+/, `listen 127.0.0.1:${port}`).replace(
      /10\.0\.0\.(\d):7001/g,
      (_, id: string) => cluster.members[id]!,
    );
    // Whatever the page says, nginx must use no address other than loopback.
    expect(local).not.toMatch(/^ *(listen|server) (?!127\.0\.0\.1:|\{)/m);
    await startNginxWith(cleanup, port, local.replace('server {', `$& access_log ${logFile};`));
    return {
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
