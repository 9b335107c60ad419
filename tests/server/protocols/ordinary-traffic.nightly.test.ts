// The protections against floods must leave alone what correct clients do.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { connect } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Client, credentials } from '@grpc/grpc-js';
import { createClient } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { GetRequestSchema, GetResponseSchema, WatchRequestSchema, WatchScope } from '@zkl/protocol';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { ServerLog } from '../../support/server-log.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes);
const times = <T>(length: number, run: () => Promise<T>): Promise<T[]> => Promise.all(Array.from({ length }, run));

test('a gRPC watch survives a burst of large reads and many cancelled watches on its channel', async () => {
  await using cleanup = new Cleanup();
  const { server, baseUrl } = await startServer(cleanup, { timing: { requestTimeoutMs: PATIENCE_MS } });
  await using client = createClient({ endpoints: [baseUrl] });
  await client.put('/large', new Uint8Array(250_000));
  const channel = new Client(`127.0.0.1:${server.address.port}`, credentials.createInsecure(), {
    'grpc.enable_http_proxy': 0,
  });
  cleanup.add(() => channel.close());
  const watch = async () => {
    const message = toBinary(
      WatchRequestSchema,
      create(WatchRequestSchema, { path: '/watched', scope: WatchScope.NODE }),
    );
    const stream = channel.makeServerStreamRequest('/zkl.v1.WatchService/Watch', asBuffer, asBuffer, message);
    await once(
      stream.on('error', () => undefined),
      'data',
    );
    return stream;
  };
  const get = () =>
    new Promise((resolve) => {
      const message = toBinary(GetRequestSchema, create(GetRequestSchema, { path: '/large' }));
      const sizeOf = (bytes: Buffer) => fromBinary(GetResponseSchema, bytes).data?.length;
      channel.makeUnaryRequest('/zkl.v1.ZnodeService/Get', asBuffer, sizeOf, message, (error, size) =>
        resolve(error?.message ?? size),
      );
    });
  const bystander = await watch();
  let seen = '';
  for (const event of ['data', 'error']) bystander.on(event, (value) => (seen += String(value)));

  expect(new Set(await times(300, () => get().then((first) => (first === 250_000 ? get() : first))))).toEqual(
    new Set([250_000]),
  );
  await times(20, async () => {
    for (let count = 0; count < 100; count++) (await watch()).cancel();
  });
  await client.create('/watched');
  await until(() => /watched|Error/.test(seen));
  expect(seen).toContain('/watched');
  bystander.cancel();
});

test('a connection that is closed for too many pings is logged', async () => {
  await using cleanup = new Cleanup();
  const logger = new ServerLog();
  const { baseUrl } = await startServer(cleanup, { logger });
  const session = connect(baseUrl, { maxOutstandingPings: 100 }).on('error', () => undefined);
  cleanup.add(() => session.destroy());
  await once(session, 'remoteSettings');
  for (let round = 0; round < 100 && !session.destroyed; round++)
    await times(100, () => new Promise((resolve) => session.ping(resolve)));
  expect(logger.events('connection_flooded')).toMatchObject([{ owner: 'address 127.0.0.1' }]);
});

test('behind an HTTP/1.1 proxy the SDK names the cause, and the client that it recommends works', async () => {
  await using cleanup = new Cleanup();
  const { server } = await startServer(cleanup);
  const proxy = createServer((incoming, outgoing) => {
    const { url: path, method, headers } = incoming;
    const onward = request({ host: '127.0.0.1', port: server.address.port, path, method, headers });
    onward.on('response', (reply) => reply.pipe(outgoing.writeHead(reply.statusCode!, reply.headers)));
    incoming.pipe(onward.on('error', () => outgoing.destroy()));
  }).listen(0, '127.0.0.1');
  cleanup.add(() => proxy.close().closeAllConnections());
  await once(proxy, 'listening');
  const options = { endpoints: [`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`], discover: false };
  await using client = createClient({ ...options, timeoutMs: 2_000 });
  await expect(client.put('/a', '1')).rejects.toThrow(/HTTP\/1\.1 proxy.*client-sdk\/web/);
  await using web = createWebClient(options);
  await web.put('/a', '2');
  expect((await web.get('/a')).text()).toBe('2');
});
