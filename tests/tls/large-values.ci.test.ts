// Node.js keeps a buffer of the size of a TLS connection's largest write. These tests measure that
// write below TLS, so they also see what node:http2 sends without the socket's methods.
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { json } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { createClient as createRpcClient } from '@connectrpc/connect';
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
  Http2SessionManager,
} from '@connectrpc/connect-node';
import { createClient } from '@zkl/client-sdk';
import { BackupService, WatchScope, WatchService, ZnodeService, type WatchResponse } from '@zkl/protocol';
import { connectRawClient, requests } from '@zkl/zookeeper/testing';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { SHARE_BYTES_MIN, SLICE_BYTES } from '../../packages/server/src/api/port/tls-write-slicing.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { handshake, newAuthority, pemsOf } from './support.ts';

/** A slice, with the headers of its records and frames. */
const WRITE_BYTES_MAX = SLICE_BYTES + 1_024;

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());

let largestWriteBytes = 0;
beforeEach(() => void (largestWriteBytes = 0));

/**
 * Passes one TLS record in each iteration of the event loop. Over a stream without a native handle,
 * node:http would parse a request's second record before the first, which the port has put back.
 */
async function passRecords(socket: Socket, front: Duplex) {
  let rest = Buffer.alloc(0);
  for await (const bytes of socket as AsyncIterable<Buffer>) {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 5 && rest.length >= 5 + rest.readUInt16BE(3)) {
      const end = 5 + rest.readUInt16BE(3);
      front.push(rest.subarray(0, end));
      rest = rest.subarray(end);
      await setImmediate();
    }
  }
}

function measured(socket: Socket): Socket {
  const front = new Duplex({
    read: () => undefined,
    writev(entries, done) {
      const bytes = Buffer.concat(entries.map(({ chunk }) => chunk as Buffer));
      largestWriteBytes = Math.max(largestWriteBytes, bytes.length);
      socket.write(bytes, done);
    },
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });
  const close = () => front.destroy();
  passRecords(socket, front).then(close, close);
  const setOption = () => front;
  return Object.assign(front, { remoteAddress: '127.0.0.1', setNoDelay: setOption, setKeepAlive: setOption }) as never;
}

const authority = await newAuthority(cleanup);
const trusted = { caFile: authority.caFile };
const { server } = await startServer(cleanup, {
  logger: false,
  tls: { mode: 'required', ...(await authority.server()) },
  zookeeper: { enabled: true },
  dependencies: {
    async listen(onConnection) {
      const listener = createServer({ noDelay: true }, (socket) => onConnection(measured(socket)));
      await once(listener.listen(0, '127.0.0.1'), 'listening');
      const address = { host: '127.0.0.1', port: (listener.address() as AddressInfo).port };
      return { address, close: () => listener.close() };
    },
  },
});
const { port } = server.address;
const baseUrl = `https://127.0.0.1:${port}`;
const client = createClient({ endpoints: [`127.0.0.1:${port}`], tls: trusted, timeoutMs: PATIENCE_MS });
cleanup.add(() => client.close());

const value = randomBytes(200_000);
const values = [randomBytes(200_000), randomBytes(10), randomBytes(100_000)];
await client.create('/large', value);

/** Comparing text is much faster than comparing bytes with `toEqual`. */
const textOf = (bytes: Uint8Array | null | undefined) => Buffer.from(bytes ?? []).toString('base64');

function transportOf(create: typeof createConnectTransport, httpVersion: '1.1' | '2', useBinaryFormat = true) {
  const nodeOptions = pemsOf(trusted);
  if (httpVersion === '1.1') return create({ baseUrl, httpVersion, nodeOptions, useBinaryFormat });
  const sessionManager = new Http2SessionManager(baseUrl, {}, nodeOptions);
  onTestFinished(() => sessionManager.abort());
  return create({ baseUrl, httpVersion, sessionManager, useBinaryFormat });
}

/** Starts a watch, and returns a function that collects the values of its next events. */
async function watch(transport: ReturnType<typeof transportOf>, path: string) {
  const request = { path, scope: WatchScope.NODE, withData: true };
  const cancel = new AbortController();
  onTestFinished(() => cancel.abort());
  const call = createRpcClient(WatchService, transport).watch(request, { signal: cancel.signal });
  const responses = call[Symbol.asyncIterator]() as AsyncIterator<WatchResponse, never>;
  await responses.next();
  return async (count: number) => {
    const received: string[] = [];
    while (received.length < count)
      for (const { data } of (await responses.next()).value.batch?.events ?? []) received.push(textOf(data));
    return received;
  };
}

describe.each([
  ['gRPC', '2', createGrpcTransport as typeof createConnectTransport, true],
  ['gRPC-Web', '2', createGrpcWebTransport, true],
  ['gRPC-Web', '1.1', createGrpcWebTransport, true],
  ['Connect', '2', createConnectTransport, true],
  ['Connect', '1.1', createConnectTransport, true],
  ['JSON', '2', createConnectTransport, false],
  ['JSON', '1.1', createConnectTransport, false],
] as const)('%s over HTTP/%s', (name, httpVersion, create, isBinary) => {
  it('reads a large value in slices', async () => {
    const znodes = createRpcClient(ZnodeService, transportOf(create, httpVersion, isBinary));
    expect(textOf((await znodes.get({ path: '/large' })).data)).toBe(textOf(value));
    expect(largestWriteBytes).toBeLessThan(WRITE_BYTES_MAX);
  });

  it('receives large events in slices, and in order', async () => {
    const path = `/${name}-${httpVersion}`;
    await client.create(path, '');
    const collect = await watch(transportOf(create, httpVersion, isBinary), path);
    await Promise.all(values.map((next) => client.set(path, next)));
    expect(await collect(values.length)).toEqual(values.map(textOf));
    expect(largestWriteBytes).toBeLessThan(WRITE_BYTES_MAX);
  });
});

it('the streams of one HTTP/2 connection share a slice', async () => {
  await client.create('/shared', '');
  const transport = transportOf(createGrpcTransport as typeof createConnectTransport, '2');
  const watches = await Promise.all(Array.from({ length: 4 }, () => watch(transport, '/shared')));
  await client.set('/shared', value);
  for (const received of await Promise.all(watches.map((collect) => collect(1))))
    expect(received).toEqual([textOf(value)]);
  expect(largestWriteBytes).toBeLessThan(2 * WRITE_BYTES_MAX + SHARE_BYTES_MIN);
});

it('a stream that is cancelled between two slices gives up its share', async () => {
  const session = connect(baseUrl, pemsOf(trusted));
  onTestFinished(() => session.destroy());
  const headers = { ':method': 'POST', ':path': '/zkl.v1.ZnodeService/Get', 'content-type': 'application/json' };
  const get = () => session.request(headers).end(JSON.stringify({ path: '/large' }));
  // The response is not read, so flow control stops it.
  const stalled = get();
  await once(stalled, 'readable');
  await once(stalled.destroy(), 'close');
  await until('a full slice', async () => {
    largestWriteBytes = 0;
    expect(await json(get())).toMatchObject({ data: textOf(value) });
    return largestWriteBytes > SLICE_BYTES;
  });
});

it('the SDK receives large responses and events in slices, and in order', async () => {
  await client.create('/sdk', '');
  const changes = client.watch('/sdk', { data: true });
  await changes.ready();
  const [read] = await Promise.all([client.get('/large'), ...values.map((next) => client.set('/sdk', next))]);
  expect(textOf(read?.data)).toBe(textOf(value));
  const received: string[] = [];
  for await (const event of changes) if ('data' in event && received.push(textOf(event.data)) === values.length) break;
  expect(received).toEqual(values.map(textOf));
  expect(largestWriteBytes).toBeLessThan(WRITE_BYTES_MAX);
});

it('a ZooKeeper client reads a large value in slices', async () => {
  const socket = await handshake(port, trusted);
  onTestFinished(() => void socket.destroy());
  const { client: zookeeper } = await connectRawClient(socket, { timeoutMs: 120_000 });
  const responses = await Promise.all([1, 2].map(() => zookeeper.call(requests.getData('/large'))));
  expect(responses.map(({ data }) => textOf(data))).toEqual([textOf(value), textOf(value)]);
  expect(largestWriteBytes).toBeLessThan(WRITE_BYTES_MAX);
});

it('a backup arrives in slices', async () => {
  const backups = createRpcClient(
    BackupService,
    transportOf(createGrpcTransport as typeof createConnectTransport, '2'),
  );
  const { transfer } = await backups.backup({});
  const [hash, progress] = [createHash('sha256'), { bytes: 0, sha256: '' }];
  while (progress.sha256 === '') {
    const { data, summary } = await backups.backup({ transfer, offset: BigInt(progress.bytes) });
    hash.update(data);
    progress.bytes += data.length;
    progress.sha256 = textOf(summary?.sha256);
  }
  expect(progress.bytes).toBeGreaterThan(value.length);
  expect(hash.digest('base64')).toBe(progress.sha256);
  expect(largestWriteBytes).toBeLessThan(WRITE_BYTES_MAX);
});
