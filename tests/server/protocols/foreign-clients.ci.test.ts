import { randomUUID } from 'node:crypto';
import { on } from 'node:events';
import {
  connect as connectHttp2,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { create, toBinary } from '@bufbuild/protobuf';
import { WatchRequestSchema, WatchScope } from '@zkl/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { message } from '../../hostile/http2-frames.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';

const cleanup = new Cleanup();
let port = 0;
let session: ClientHttp2Session;
beforeAll(async () => {
  const { server } = await startServer(cleanup);
  ({ port } = server.address);
  session = connectHttp2(`http://127.0.0.1:${port}`);
  cleanup.add(() => session.destroy());
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const UNARY = '/zkl.v1.ZnodeService/Get';
const STREAM = '/zkl.v1.WatchService/Watch';

function open(path: string, headers: Record<string, string> = {}): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  stream.resume();
  return stream;
}

/** Resolves with the status of a gRPC call, from the trailers or from a trailers-only response. */
function statusOf(stream: ClientHttp2Stream): Promise<{ status: number; message: string }> {
  return new Promise((resolve, reject) => {
    const look = (headers: IncomingHttpHeaders): void => {
      const { 'grpc-status': status, 'grpc-message': text } = headers;
      if (typeof status !== 'string') return;
      resolve({ status: Number(status), message: typeof text === 'string' ? decodeURIComponent(text) : '' });
    };
    stream.on('response', look);
    stream.on('trailers', look);
    stream.on('error', reject);
    stream.on('close', () => reject(new Error('the call ended without a status')));
  });
}

async function call(path: string, body: Uint8Array, headers: Record<string, string> = {}): ReturnType<typeof statusOf> {
  const stream = open(path, headers);
  stream.end(body);
  return statusOf(stream);
}

describe('a gRPC message that cannot be decoded', () => {
  const compressed = message(Buffer.from([0x0a, 1, 0x2f]), 1);
  const garbled = message(Buffer.from([0xff, 0xff, 0xff]));
  const cutOff = message(Buffer.from([0x0a, 1, 0x2f])).subarray(0, 7);

  it.each([
    ['a call', UNARY, {}],
    [
      'a call with an unusual content type',
      UNARY,
      { 'grpc-accept-encoding': 'gzip', 'content-type': 'application/grpc+PROTO' },
    ],
    ['a stream', STREAM, {}],
    ['a stream with a deadline', STREAM, { 'grpc-timeout': '1H' }],
  ])('a gRPC message that cannot be decoded fails with INTERNAL in %s', async (_what, path, headers) => {
    for (const body of [compressed, garbled, cutOff]) {
      const { status, message: text } = await call(path, body, headers);
      expect(status).toBe(13);
      expect(text).toMatch(/^MARSHALLING_ERROR: ./);
    }
  });

  it('a compressed gRPC message that is declared as uncompressed fails with INTERNAL', async () => {
    expect((await call(UNARY, compressed, { 'grpc-encoding': 'identity' })).status).toBe(13);
  });
});

it('a gRPC call with an oversized message ends immediately, even if the client keeps sending', async () => {
  const large = Buffer.concat([Buffer.from([0, 0x7f, 0xff, 0xff, 0xff]), Buffer.alloc(1_000)]);
  // Cause more stream resets than a client is allowed. These come from the server, so they must not
  // count against the client.
  for (let round = 0; round < 12; round += 1) {
    await Promise.all(
      Array.from({ length: 100 }, async () => {
        const stream = open(UNARY);
        const closed = new Promise<void>((resolve) => stream.once('close', resolve));
        const ended = statusOf(stream);
        stream.write(large);
        const { status, message: text } = await ended;
        expect(status).toBe(8);
        expect(text).toMatch(/^MESSAGE_TOO_LARGE: ./);
        await closed;
        expect(stream.rstCode).toBe(constants.NGHTTP2_NO_ERROR);
      }),
    );
  }
  expect((await call(UNARY, message(Buffer.from([0x0a, 1, 0x2f])))).status).toBe(0);
});

describe.each([
  ['without a deadline', {}],
  ['with a deadline', { 'grpc-timeout': '1H' }],
])('a stream %s', (_where, headers) => {
  it.each([0, 2])('a Watch with %i requests fails with UNIMPLEMENTED', async (count) => {
    const request = create(WatchRequestSchema, { path: '/', scope: WatchScope.NODE });
    const body = Buffer.concat(Array.from({ length: count }, () => message(toBinary(WatchRequestSchema, request))));
    expect(await call(STREAM, body, headers)).toMatchObject({ status: 12 });
  });

  it('an Attach with a truncated request fails with INTERNAL', async () => {
    const truncated = message(Buffer.alloc(3)).subarray(0, 7);
    expect(await call('/zkl.v1.SessionService/Attach', truncated, headers)).toMatchObject({ status: 13 });
  });
});

it('an unknown gRPC method fails with UNIMPLEMENTED', async () => {
  expect(await call('/zkl.v1.ZnodeService/Sett', message(Buffer.alloc(0)))).toMatchObject({ status: 12 });
  expect(await call('/other.Service/Method', message(Buffer.alloc(0)))).toMatchObject({ status: 12 });
});

describe('a deadline that is years away', () => {
  it.each([
    ['Connect', { 'connect-timeout-ms': '9999999999' }],
    ['just above what a timer can wait for', { 'connect-timeout-ms': '2147483648' }],
  ])('a deadline that is years away is treated as no deadline: %s', async (_what, headers) => {
    const response = await fetch(`http://127.0.0.1:${port}/zkl.v1.RegisterService/Write`, {
      method: 'POST',
      body: '{"value": "MQ=="}',
      headers: { 'content-type': 'application/json', ...headers },
    });
    expect(await response.json()).toHaveProperty('header');
    expect(response.status).toBe(200);
  });

  it('a gRPC deadline that is years away is treated as no deadline, in unary and streaming calls', async () => {
    const far = { 'grpc-timeout': '99999999H' };
    expect((await call(UNARY, message(Buffer.from([0x0a, 1, 0x2f])), far)).status).toBe(0);
    const watch = open(STREAM, far);
    const pieces = on(watch, 'data');
    watch.end(message(Buffer.from([0x0a, 1, 0x2f, 0x10, 3])));
    await pieces.next();
    // The watch has started. Check that it keeps delivering events.
    const path = `/seen-${randomUUID()}`;
    await fetch(`http://127.0.0.1:${port}/zkl.v1.ZnodeService/Create`, {
      method: 'POST',
      body: JSON.stringify({ path }),
      headers: { 'content-type': 'application/json' },
    });
    const event = (await pieces.next()).value as [Buffer];
    expect(event[0].toString('latin1')).toContain(path);
    watch.close();
  });
});

describe('base64-encoded gRPC-Web, which the grpc-web library uses in browsers', () => {
  /**
   * Sends a request whose parts are base64-encoded separately, as clients may do, and returns the
   * decoded response.
   */
  async function ask(path: string, ...parts: readonly Uint8Array[]): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method: 'POST',
      body: parts.map((part) => Buffer.from(part).toString('base64')).join(''),
      headers: { 'content-type': 'application/grpc-web-text', accept: 'application/grpc-web-text' },
    });
    expect(response.headers.get('content-type')).toMatch(/^application\/grpc-web-text/);
    const text = await response.text();
    expect(text).toMatch(/^[\w+/=]+$/);
    return (text.match(/[^=]+=*/g) ?? []).map((part) => Buffer.from(part, 'base64').toString('latin1')).join('');
  }

  it('a gRPC-Web text request gets a text response', async () => {
    const request = message(Buffer.from([0x0a, 1, 0x2f]));
    expect(await ask(UNARY, request)).toMatch(/^\0.*grpc-status: 0\r\n/s);
    expect(await ask(UNARY, request.subarray(0, 2), request.subarray(2))).toMatch(/^\0.*grpc-status: 0\r\n/s);
  });

  it('a failing gRPC-Web text request gets its error as a text response', async () => {
    expect(await ask(UNARY, message(Buffer.from([0xff])))).toMatch(/grpc-status: 13\r\n/);
    expect(await ask(UNARY, message(Buffer.from([0x0a, 2, 0x2f, 0x78])))).toMatch(/grpc-message: NO_NODE/);
  });
});

it('a request with the wrong HTTP method gets an Allow header with the valid methods', async () => {
  const allowed = async (path: string): Promise<string | null> =>
    (await fetch(`http://127.0.0.1:${port}${path}`, { method: 'PUT' })).headers.get('allow');
  expect(await allowed(UNARY)).toBe('POST, GET');
  expect(await allowed('/zkl.v1.ZnodeService/Set')).toBe('POST');
});

it.each([
  ['an empty line before the request', 'HTTP/1.1\r\nhost: localhost', '\r\n'],
  ['HTTP/1.0 without a host', 'HTTP/1.0', ''],
])('the server accepts an unusual HTTP request: %s', async (_what, tail, head) => {
  const body = '{"path": "/"}';
  const answer = await new Promise<string>((resolve, reject) => {
    const socket = connectTcp(port, '127.0.0.1');
    let text = '';
    socket.on('data', (chunk) => (text += chunk.toString()));
    socket.on('close', () => resolve(text));
    socket.on('error', reject);
    socket.write(
      `${head}POST ${UNARY} ${tail}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
    );
  });
  expect(answer).toMatch(/^HTTP\/1\.1 200 .*"stat"/s);
});
