import { once } from 'node:events';
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import {
  create,
  fromBinary,
  toBinary,
  toJson,
  type DescMessage,
  type DescMethod,
  type JsonValue,
} from '@bufbuild/protobuf';
import { createClient } from '@connectrpc/connect';
import { createConnectTransport, createGrpcWebTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { trailerParse } from '@connectrpc/connect/protocol-grpc-web';
import {
  ClusterService,
  ErrorDetailSchema,
  grpcHealthV1,
  grpcReflectionV1,
  RegisterService,
  ZnodeService,
} from '@zkl/protocol';
import { FrameCutter } from '@zkl/wire';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Owners } from '../../../packages/server/src/coordination/client-limits/per-owner-accounting.ts';
import { watchOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo } from '../clients.ts';

/**
 * zkl's gRPC engine must behave exactly like the Connect library. These tests send the same
 * requests to two new servers: to one as gRPC, and to the other as gRPC-Web, which Connect serves.
 */
const GRPC_WEB = { 'content-type': 'application/grpc-web' };

const cleanup = new Cleanup();
let engine: ClientHttp2Session;
let connectSession: ClientHttp2Session;
let engineUrl = '';
beforeAll(async () => {
  engine = await open((url) => (engineUrl = url));
  connectSession = await open();
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function open(onUrl?: (url: string) => void): Promise<ClientHttp2Session> {
  const { baseUrl } = await startServer(cleanup, { limits: { valueBytesMax: 4_096 } });
  onUrl?.(baseUrl);
  const session = connect(baseUrl);
  cleanup.add(() => session.destroy());
  return session;
}

interface Answer {
  readonly httpStatus: unknown;
  readonly contentType: unknown;
  readonly status: unknown;
  readonly message: unknown;
  readonly detail: JsonValue | undefined;
  readonly body: JsonValue | undefined;
}

/** Makes one raw gRPC call. `body` is the content of the DATA frames. */
function exchange(
  session: ClientHttp2Session,
  path: string,
  body: Uint8Array,
  headers: Record<string, string>,
): Promise<{ headers: IncomingHttpHeaders; trailers: IncomingHttpHeaders; body: Buffer }> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    });
    let got: IncomingHttpHeaders = {};
    let trailers: IncomingHttpHeaders = {};
    const chunks: Buffer[] = [];
    stream.on('response', (response: IncomingHttpHeaders) => (got = response));
    stream.on('trailers', (response: IncomingHttpHeaders) => (trailers = response));
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('close', () => resolve({ headers: got, trailers, body: Buffer.concat(chunks) }));
    stream.on('error', reject);
    stream.end(body);
  });
}

function frame(message: Uint8Array, flags = 0): Buffer {
  const prefix = Buffer.alloc(5);
  prefix[0] = flags;
  prefix.writeUInt32BE(message.byteLength, 1);
  return Buffer.concat([prefix, message]);
}

/**
 * Makes a call and returns the parts of the response on which both paths must agree. Timestamps and
 * cluster UUIDs are left out, because they differ between the two servers.
 */
async function ask(
  session: ClientHttp2Session,
  method: DescMethod,
  body: Uint8Array,
  headers: Record<string, string>,
): Promise<Answer> {
  const path = `/${method.parent.typeName}/${method.name}`;
  const reply = await exchange(session, path, body, headers);
  if (session === connectSession) {
    // gRPC-Web sends its trailers as the last frame of the body.
    const at = reply.body[0] === 0 ? 5 + reply.body.readUInt32BE(1) : 0;
    reply.trailers = Object.fromEntries(trailerParse(reply.body.subarray(at + 5)));
    reply.body = reply.body.subarray(0, at);
  }
  const end = reply.trailers['grpc-status'] === undefined ? reply.headers : reply.trailers;
  const details = end['grpc-status-details-bin'];
  const detail = details === undefined ? undefined : detailIn(Buffer.from(String(details), 'base64'));
  const { code, retryable = false } = (detail ?? {}) as { code?: string; retryable?: boolean };
  expect([end['zkl-error-code'], end['zkl-error-retryable']]).toEqual([code, code && String(retryable)]);
  return {
    httpStatus: reply.headers[':status'],
    contentType: String(reply.headers['content-type']).replace(/(-web)?\+proto$/, ''),
    status: end['grpc-status'],
    message: decodeURIComponent((end['grpc-message'] as string | undefined) ?? ''),
    detail,
    body: reply.body.byteLength === 0 ? undefined : messageIn(method.output, reply.body),
  };
}

function messageIn(desc: DescMessage, body: Buffer): JsonValue {
  expect(body.readUInt32BE(1)).toBe(body.byteLength - 5);
  const json = toJson(desc, fromBinary(desc, body.subarray(5)));
  return JSON.parse(
    JSON.stringify(json, (key, value: unknown) =>
      key === 'history'
        ? undefined
        : /^(ctime|mtime|uptimeMs|nowMs|writeTimeMinMs|clusterId|address)$/.test(key)
          ? null
          : value,
    ),
  ) as JsonValue;
}

/** Extracts the ErrorDetail from an encoded google.rpc.Status: the last field of its last field. */
function detailIn(status: Buffer): JsonValue {
  const name = Buffer.from(`type.googleapis.com/${ErrorDetailSchema.typeName}`);
  const at = status.indexOf(name) + name.byteLength;
  const length = status[at + 1]!;
  const start = length < 0x80 ? at + 2 : at + 3;
  return toJson(ErrorDetailSchema, fromBinary(ErrorDetailSchema, status.subarray(start)));
}

async function askBoth(method: DescMethod, body: Uint8Array, headers: Record<string, string> = {}): Promise<Answer> {
  const [fast, slow] = await Promise.all([
    ask(engine, method, body, headers),
    ask(connectSession, method, body, { ...headers, ...GRPC_WEB }),
  ]);
  expect(fast).toEqual(slow);
  return fast;
}

const path = fc.constantFrom('/', '/a', '/b', '/a/x', '/a/y', '/a/x/deep', '', 'a', '/a//b', '/a/', '/ü');
const data = fc.option(fc.uint8Array({ maxLength: 20 }), { nil: undefined });
const version = fc.option(fc.integer({ min: -1, max: 3 }), { nil: undefined });
const requests: readonly (readonly [DescMethod, fc.Arbitrary<Record<string, unknown>>])[] = [
  [ZnodeService.method.create, fc.record({ path, data, sequential: fc.boolean() })],
  [ZnodeService.method.set, fc.record({ path, data, expectedVersion: version })],
  [ZnodeService.method.delete, fc.record({ path, expectedVersion: version })],
  [ZnodeService.method.get, fc.record({ path })],
  [ZnodeService.method.exists, fc.record({ path })],
  [
    ZnodeService.method.listChildren,
    fc.record({ path, pageSize: fc.constantFrom(0, 1, 20_000), withStat: fc.boolean(), withData: fc.boolean() }),
  ],
  [RegisterService.method.write, fc.record({ value: fc.uint8Array({ maxLength: 4 }) })],
  [RegisterService.method.guess, fc.record({ value: fc.uint8Array({ maxLength: 4 }) })],
  [RegisterService.method.read, fc.constant({})],
  [grpcHealthV1.Health.method.check, fc.record({ service: fc.constantFrom('', 'zkl.v1.ZnodeService', 'nobody') })],
  [ClusterService.method.listMembers, fc.constant({})],
];

function callOf(method: DescMethod, init: Record<string, unknown>): { method: DescMethod; message: Uint8Array } {
  return { method, message: toBinary(method.input, create(method.input, init)) };
}

const call = fc.oneof(...requests.map(([method, arbitrary]) => arbitrary.map((init) => callOf(method, init))));

/** A success and a failure of each method, because the random calls may not cover them all. */
const known = [
  ...[ZnodeService.method.create, ZnodeService.method.create].map((method) => callOf(method, { path: '/known' })),
  ...['/known', '/unknown'].flatMap((at) =>
    [
      ZnodeService.method.set,
      ZnodeService.method.get,
      ZnodeService.method.exists,
      ZnodeService.method.listChildren,
      ZnodeService.method.delete,
    ].map((method) => callOf(method, { path: at })),
  ),
  callOf(ZnodeService.method.exists, { path: 'no path' }),
  callOf(RegisterService.method.write, { value: new Uint8Array([1]) }),
  callOf(RegisterService.method.guess, { value: new Uint8Array([1]) }),
  callOf(RegisterService.method.read, {}),
  ...['', 'nobody'].map((service) => callOf(grpcHealthV1.Health.method.check, { service })),
  callOf(ClusterService.method.listMembers, {}),
];

describe('the gRPC engine', () => {
  it('the gRPC engine responds like the Connect library to random sequences of calls', async () => {
    const seen = new Set<unknown>();
    await fc.assert(
      fc.property(fc.array(call, { minLength: 20, maxLength: 60 }), async (calls) => {
        for (const { method, message } of calls) {
          const { status } = await askBoth(method, frame(message));
          seen.add(`${method.name} ${status === '0' ? 'ok' : 'failed'}`);
        }
      }),
      { numRuns: 15, endOnFailure: true, examples: [[known]] },
    );
    // Check coverage: every method succeeded at least once, and every method that can fail did.
    for (const [{ name }] of requests) expect([...seen]).toContain(`${name} ok`);
    for (const name of ['Create', 'Set', 'Delete', 'Get', 'Exists', 'ListChildren', 'Check']) {
      expect([...seen]).toContain(`${name} failed`);
    }
  });

  const { get, set } = ZnodeService.method;
  const root = toBinary(get.input, create(get.input, { path: '/' }));

  it.each([
    ['no message', Buffer.alloc(0), '12'],
    ['a prefix that is cut off', Buffer.from([0, 0]), '13'],
    ['a message that is cut off', frame(root).subarray(0, -1), '13'],
    ['bytes that are no message', frame(Buffer.from([0xff, 0xff, 0xff])), '13'],
  ])('the gRPC engine rejects %s with the same code as the Connect library', async (_what, body, expected) => {
    const { status, detail } = await ask(engine, get, body, {});
    const other = await ask(connectSession, get, body, GRPC_WEB);
    expect([status, (detail as { code: string }).code]).toEqual([
      other.status,
      (other.detail as { code: string }).code,
    ]);
    expect(status).toBe(expected);
  });

  it('the gRPC engine rejects a message over the size limit, and keeps serving', async () => {
    const message = toBinary(set.input, create(set.input, { path: '/a', data: new Uint8Array(6_000_000) }));
    const { status, detail } = await ask(engine, set, frame(message), {});
    expect([status, detail]).toMatchObject(['8', { code: 'MESSAGE_TOO_LARGE' }]);
    expect((await askBoth(get, frame(root))).status).toBe('0');
  });

  it('the gRPC engine honours deadlines, and rejects an unparsable one', async () => {
    expect((await askBoth(get, frame(root), { 'grpc-timeout': '5S' })).status).toBe('0');
    expect((await askBoth(get, frame(root), { 'grpc-timeout': 'soon' })).status).toBe('13');
    const message = toBinary(get.input, create(get.input, { path: '/', read: { atLeastZxid: 1n << 40n } }));
    const late = await askBoth(get, frame(message), { 'grpc-timeout': '200m' });
    expect(late).toMatchObject({ status: '14', detail: { code: 'NOT_SYNCED' } });
  });

  it('the gRPC engine cancels a request whose caller has gone away', async () => {
    const message = toBinary(get.input, create(get.input, { path: '/', read: { atLeastZxid: 1n << 40n } }));
    const inFlight = async (): Promise<number> => {
      const text = await (await fetch(`${engineUrl}/metrics`)).text();
      return Number(/^zkl_requests_in_flight(?:\{[^}]*\})? (\d+)$/m.exec(text)?.[1]);
    };
    const stream = engine.request({
      ':method': 'POST',
      ':path': '/zkl.v1.ZnodeService/Get',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('error', () => undefined);
    stream.end(frame(message));
    await until('the call to be under way', async () => (await inFlight()) === 1);
    stream.close(8);
    await until('the call to be given up', async () => (await inFlight()) === 0);
  });

  it('the gRPC engine serves a message that arrives in fragments', async () => {
    const body = frame(root);
    const stream = engine.request({
      ':method': 'POST',
      ':path': '/zkl.v1.ZnodeService/Get',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    const status = new Promise((resolve) =>
      stream.on('trailers', (trailers: IncomingHttpHeaders) => resolve(trailers['grpc-status'])),
    );
    stream.resume();
    for (const byte of body) await new Promise<void>((resolve) => stream.write(Buffer.from([byte]), () => resolve()));
    stream.end();
    expect(await status).toBe('0');
  });

  const GET = '/zkl.v1.ZnodeService/Get';
  const missing = toBinary(get.input, create(get.input, { path: '/missing' }));

  // A gRPC client retries only a call that has failed without response headers of their own.
  it.each([
    ['gzip', { 'grpc-encoding': 'gzip' }, frame(gzipSync(missing), 1), '5'],
    ['deflate', { 'grpc-encoding': 'deflate' }, frame(deflateSync(missing), 1), '5'],
    ['br', { 'grpc-encoding': 'br' }, frame(brotliCompressSync(missing), 1), '5'],
    ['gzip, but a plain message', { 'grpc-encoding': 'gzip' }, frame(missing), '5'],
    ['identity', { 'grpc-encoding': 'identity' }, frame(missing), '5'],
    ['an allowed origin', { origin: 'http://localhost' }, frame(missing), '5'],
    ['truncated gzip', { 'grpc-encoding': 'gzip' }, frame(gzipSync(missing).subarray(0, -3), 1), '13'],
    ['bytes after gzip', { 'grpc-encoding': 'gzip' }, frame(Buffer.concat([gzipSync(missing), missing]), 1), '13'],
    ['gzip beyond the limit', { 'grpc-encoding': 'gzip' }, frame(gzipSync(Buffer.alloc(6_000_000)), 1), '8'],
    ['two messages', {}, Buffer.concat([frame(missing), frame(missing)]), '12'],
  ])('the error of a call with %s is a trailers-only response', async (_what, headers, body, status) => {
    expect((await exchange(engine, GET, body, headers)).headers['grpc-status']).toBe(status);
  });

  it('an unknown encoding is refused with the list of the known ones', async () => {
    const { headers } = await exchange(engine, GET, frame(root, 1), { 'grpc-encoding': 'snappy' });
    expect(headers).toMatchObject({ 'grpc-status': '12', 'grpc-accept-encoding': 'gzip,deflate,br' });
  });

  it('a foreign web page is refused', async () => {
    const { headers } = await exchange(engine, GET, frame(root), { origin: 'https://foreign.example' });
    expect(headers[':status']).toBe(403);
  });

  it.each([
    ['/zkl.v1.WatchService/Watch', Buffer.from([0x0a, 1, 0x2f, 0x10, 3])],
    ['/grpc.health.v1.Health/Watch', Buffer.alloc(0)],
  ])('a compressed call of %s ends at its deadline', async (method, request) => {
    const headers = { 'grpc-encoding': 'gzip', 'grpc-timeout': '100m' };
    const reply = await exchange(engine, method, frame(gzipSync(request), 1), headers);
    expect({ ...reply.headers, ...reply.trailers }).toMatchObject({ 'grpc-status': '4' });
  });

  it.each([0, 2])('a health watch with %i requests fails with UNIMPLEMENTED', async (count) => {
    const { trailers } = await exchange(engine, '/grpc.health.v1.Health/Watch', Buffer.alloc(5 * count), {});
    expect(trailers['grpc-status']).toBe('12');
  });

  it('reflection answers compressed requests in order, beyond the size of its send buffer', async () => {
    const { input, output } = grpcReflectionV1.ServerReflection.method.serverReflectionInfo;
    const hosts = Array.from({ length: 40 }, (_, at) => `host-${at}`);
    const messageRequest = { case: 'fileContainingSymbol', value: ZnodeService.typeName } as const;
    const frames = hosts.map((host) => frame(gzipSync(toBinary(input, create(input, { host, messageRequest }))), 1));
    const method = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
    const { body, trailers } = await exchange(engine, method, Buffer.concat(frames), { 'grpc-encoding': 'gzip' });
    const cutter = new FrameCutter(Infinity);
    cutter.push(body);
    const answered: string[] = [];
    while (cutter.next()) answered.push(fromBinary(output, cutter.payload).validHost);
    expect([answered, trailers['grpc-status'], body.byteLength > 200_000]).toEqual([hosts, '0', true]);
  });
});

it.each([
  ['application/grpc', true],
  ['application/grpc-web', true],
  ['application/proto', false],
  ['application/json', false],
])('a burst of large reads beyond the budget for buffers succeeds: %s', async (type, isFramed) => {
  using _budget = vi.spyOn(Owners.prototype, 'bufferedBytesMax', 'get').mockReturnValue(32 * 1024 * 1024);
  await using stack = new Cleanup();
  const { baseUrl } = await startServer(stack, { timing: { requestTimeoutMs: 120_000 } });
  const data = Buffer.alloc(1_000_000);
  await createClient(ZnodeService, connectTo(stack, baseUrl)).create({ path: '/large', data });
  const session = connect(baseUrl);
  stack.add(() => session.destroy());
  const { input } = ZnodeService.method.get;
  const request = type.endsWith('json')
    ? Buffer.from('{"path":"/large"}')
    : toBinary(input, create(input, { path: '/large' }));
  const read = async (): Promise<boolean> => {
    const headers = { 'content-type': type };
    const { body } = await exchange(session, '/zkl.v1.ZnodeService/Get', isFramed ? frame(request) : request, headers);
    return body.byteLength > data.byteLength;
  };
  expect(await Promise.all(Array.from({ length: 40 }, read))).not.toContain(false);
});

it.each([
  ['Connect', createConnectTransport],
  ['gRPC-Web', createGrpcWebTransport],
])('a watch over %s and HTTP/2 stays open, and delivers events', async (name, createTransport) => {
  const sessionManager = new Http2SessionManager(engineUrl);
  cleanup.add(() => sessionManager.abort());
  const transport = createTransport({ baseUrl: engineUrl, httpVersion: '2', sessionManager });
  const watched = `/watched-${name}`;
  const { paths } = await watchOf(transport, watched);
  await createClient(ZnodeService, transport).create({ path: watched });
  await until('the event', () => paths.length > 0);
  expect(paths).toEqual([watched]);
});

it('a client may await the headers of all its large reads before it reads a body', async () => {
  await using stack = new Cleanup();
  const { baseUrl } = await startServer(stack, { timing: { requestTimeoutMs: 120_000 } });
  const data = Buffer.alloc(1_000_000);
  await createClient(ZnodeService, connectTo(stack, baseUrl)).create({ path: '/large', data });
  const session = connect(baseUrl);
  stack.add(() => session.destroy());
  const headers = { ':method': 'POST', ':path': '/zkl.v1.ZnodeService/Get', 'content-type': 'application/json' };
  const streams = Array.from({ length: 10 }, () => session.request(headers).end('{"path":"/large"}'));
  await Promise.all(streams.map((stream) => once(stream, 'response')));
  for (const stream of streams) expect((await buffer(stream)).byteLength).toBeGreaterThan(data.byteLength);
});

it.each([false, true])('a stalled stream is freed by a reset with NO_ERROR (request complete: %s)', async (ends) => {
  await using stack = new Cleanup();
  const { baseUrl } = await startServer(stack);
  const chargedBytes = async (): Promise<number> => {
    const text = await (await fetch(`${baseUrl}/metrics`)).text();
    return Number(/^zkl_owner_memory_bytes\{[^}]*\} (\d+)$/m.exec(text)?.[1]);
  };
  const session = connect(baseUrl, { settings: { initialWindowSize: 0 } });
  stack.add(() => session.destroy());
  const stream = session.request({
    ':method': 'POST',
    ':path': '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    'content-type': 'application/grpc',
  });
  const { input } = grpcReflectionV1.ServerReflection.method.serverReflectionInfo;
  const messageRequest = { case: 'fileContainingSymbol', value: ZnodeService.typeName } as const;
  const request = frame(toBinary(input, create(input, { messageRequest })));
  stream.write(Buffer.concat(Array.from({ length: 100 }, () => request)));
  await until('the responses to wait', async () => (await chargedBytes()) > 32 * 1024);
  await new Promise((resolve) => (ends ? stream.end(request, () => resolve(0)) : stream.write(request, resolve)));
  await new Promise((resolve) => session.ping(resolve));
  stream.destroy();
  await until('the call to be freed', async () => (await chargedBytes()) === 0);
});
