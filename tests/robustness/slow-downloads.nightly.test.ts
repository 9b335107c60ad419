import { createClient, liveValue, textCodec } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { LinkProxy } from './network/link-proxy.ts';
import { Path } from './network/path.ts';
import { Random } from './workload/random.ts';

const VALUE = new Uint8Array(500_000).fill(1);
const FUTURE_ZXID = 1_000n << 32n;

/** Starts a server, a `writer` beside it, and a `client` whose downloads pass through `down`. */
async function start(cleanup: Cleanup, mbitPerSecond: number, transport = 'stream') {
  const { server } = await startServer(cleanup);
  const down = new Path(new Random(1));
  down.set({ mbitPerSecond });
  const link = await LinkProxy.open(new Path(new Random(1)), down);
  cleanup.add(() => link.close());
  link.target = server.address.port;
  const at = (port: number) => ({ endpoints: [`http://127.0.0.1:${port}`], discover: false, timeoutMs: PATIENCE_MS });
  const writer = cleanup.use(createClient(at(link.target)));
  const client = cleanup.use(
    transport === 'fetch'
      ? createWebClient(at(link.port))
      : createClient({ ...at(link.port), stream: transport === 'stream' }),
  );
  return { writer, client, down };
}

test.concurrent.for(['stream', 'requests', 'fetch'])(
  'a client that is behind is connected but not current, with %s',
  async (transport, { expect }) => {
    await using cleanup = new Cleanup();
    const { writer, client, down } = await start(cleanup, 0.256, transport);
    const healthy = await writer.mirror('/data');
    const mirror = await client.mirror('/data');
    const flag = await liveValue(client, '/flag', { schema: textCodec, default: 'old' });
    await until(() => client.state === 'connected' && mirror.isCurrent && flag.isCurrent);

    for (let i = 0; i < 6; i += 1) await writer.put(`/data/${i}`, VALUE);
    await writer.put('/flag', 'new');
    await until(() => !mirror.isCurrent && !flag.isCurrent && client.state === 'connected');
    expect([flag.value, healthy.isCurrent]).toEqual(['old', true]);

    down.set({});
    await until(() => mirror.isCurrent && flag.isCurrent && flag.value === 'new');
    await until(() => mirror.children('/data').length === 6);
  },
);

test.concurrent.for([
  { download: 'a snapshot', call: 'reads' },
  { download: 'a snapshot', call: 'reads at a future zxid' },
  { download: 'an event', call: 'reads' },
  { download: 'an event', call: 'writes' },
])('$download arrives beside $call that time out', async ({ download, call }, { expect }) => {
  await using cleanup = new Cleanup();
  const { writer, client } = await start(cleanup, 1);
  const { zxid } = await writer.create('/data');
  await writer.set('/data', VALUE);
  const watch = client.watch('/data', {
    data: true,
    ...(download === 'an event' ? { from: zxid } : { snapshot: true }),
  });
  let hasArrived = false;
  void watch.forEach(() => void (hasArrived = true)).catch(() => undefined);
  await watch.ready();

  let timeouts = 0;
  await until(async () => {
    const options = { timeoutMs: 300, ...(call.includes('future') && { atLeast: FUTURE_ZXID }) };
    await (call === 'writes' ? client.put('/other', '', options) : client.exists('/', options)).catch(
      () => (timeouts += 1),
    );
    return hasArrived;
  });
  expect(timeouts).toBeGreaterThan(0);
  // The abandoned calls do not block the stream afterwards.
  expect((await client.get('/')).stat).toBeDefined();
});
