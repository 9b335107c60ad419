import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { createClient, type Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { newAuthority, pemsOf } from '../../tls/support.ts';
import { startProgram } from '../start-program.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  // Sessions outlast every wait, so no test can pass by expiry.
  cluster = await Cluster.start(1, { timing: { minSessionTimeoutMs: 2 * PATIENCE_MS } });
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  await client.close();
  await cleanup[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

function forward(socket: Socket, first?: Buffer): void {
  const upstream = connect(Number(cluster.endpoints[0]!.split(':').at(-1)), '127.0.0.1');
  if (first !== undefined) upstream.write(first);
  socket.on('error', () => upstream.end()).pipe(upstream);
  upstream.on('error', () => socket.destroy()).pipe(socket);
}

/** The options of a client that can only use the given protocol. */
async function optionsFor(protocol: string, isTls: boolean): Promise<object> {
  if (protocol === 'zkl' && !isTls) return { endpoints: cluster.endpoints };
  const files = isTls ? await (await newAuthority(cleanup)).server() : undefined;
  const proxy = files
    ? createTlsServer({ ...pemsOf(files), ALPNProtocols: [protocol] }, (socket) => forward(socket))
    : createServer((socket) =>
        socket.once('data', (first: Buffer) => (first.includes('HTTP/2') ? forward(socket, first) : socket.destroy())),
      );
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  cleanup.add(() => void proxy.close());
  const { port } = proxy.address() as AddressInfo;
  return { endpoints: [`127.0.0.1:${port}`], ...(files && { tls: { caFile: files.caFile } }) };
}

describe.each([
  { protocol: 'zkl', isTls: false },
  { protocol: 'zkl', isTls: true },
  { protocol: 'h2', isTls: false },
  { protocol: 'h2', isTls: true },
])('process.exit right after close(), over $protocol, TLS: $isTls', ({ protocol, isTls }) => {
  async function runAndExit(work: string): Promise<string> {
    const name = `${work}-${protocol}-${isTls}`;
    await using host = await startProgram('exiting-host.ts', [
      JSON.stringify(await optionsFor(protocol, isTls)),
      name,
      work,
    ]);
    await host.line('running');
    host.signal('SIGTERM');
    await expect(host.line('never')).rejects.toThrow(/has ended:\n.*\n$/);
    return name;
  }

  it('records the shutdown of a running job, and releases no lock that it may rely on', async () => {
    const name = await runAndExit('job');
    const record = async () => new TextDecoder().decode((await client.get(`/schedules/${name}`)).data!);
    await until(async () => (await record()).includes('"isStopping":true'));
    expect((await client.exists(`/schedules/${name}/runners`))?.numChildren).toBe(1);
    expect((await client.exists(`/${name}`))?.numChildren).toBe(1);
  });

  it('closes all sessions if no function is running', async () => {
    const name = await runAndExit('locks');
    await until(async () => !(await client.exists(`/${name}`))?.numChildren);
  });

  if (protocol !== 'zkl') return;

  it('exits by itself with a handle that is never released, and frees it', async () => {
    const name = await runAndExit('forgotten');
    await until(async () => !(await client.exists(`/${name}`))?.numChildren);
  });

  it('loses no write of a burst that was sent before the exit', async () => {
    const name = await runAndExit('burst');
    await until(async () => (await client.exists(`/${name}`))?.numChildren === 40);
  });

  if (isTls) return;

  it('sends a pending write, and closes the session that waits for it', async () => {
    const name = await runAndExit('write');
    await until(() => client.exists(`/${name}-result`));
    await until(async () => !(await client.exists(`/${name}/claims`))?.numChildren);
  });

  it('sends an acknowledgement that follows an item of the same session', async () => {
    const name = await runAndExit('session-item');
    await until(async () => !(await client.exists(`/${name}/claims`))?.numChildren);
    const { children } = await client.listChildren(`/${name}/items`, { withData: true });
    expect(children.map(({ data }) => Buffer.from(data!).toString())).toEqual(['next']);
  });

  it.each(['update', 'enqueue', 'bulk'])('returns an item whose result the exit can lose: %s', async (work) => {
    const name = await runAndExit(work);
    await until(async () => !(await client.exists(`/${name}/claims`))?.numChildren);
    expect(await client.exists(`/${name}/items`)).toMatchObject({ numChildren: 1 });
  });
});

it('uses one exit listener for all clients, and only while they close', async () => {
  const before = process.listenerCount('exit');
  const clients = Array.from({ length: 20 }, () => createClient({ endpoints: cluster.endpoints }));
  await Promise.all(clients.map((each) => each.session()));
  expect(process.listenerCount('exit')).toBe(before);
  const closed = Promise.all(clients.map((each) => each.close()));
  expect(process.listenerCount('exit')).toBe(before + 1);
  await closed;
  await clients[0]!.close();
  expect(process.listenerCount('exit')).toBe(before);
});
