import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { deflateSync, gzipSync } from 'node:zlib';
import { fromBinary } from '@bufbuild/protobuf';
import { ErrorDetailSchema, type ErrorDetail } from '@zkl/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';

const cleanup = new Cleanup();
let baseUrl = '';
let port = 0;
beforeAll(async () => {
  const { server, baseUrl: url } = await startServer(cleanup, {
    corsAllowedOrigins: ['loopback', 'https://console.example'],
  });
  baseUrl = url;
  ({ port } = server.address);
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function post(
  path: string,
  body: string | Uint8Array,
  headers: Record<string, string> = {},
): Promise<{ status: number; error: ConnectErrorJson | undefined; body: string }> {
  const response = await fetch(`${baseUrl}${path}`, {
    method: 'POST',
    body: typeof body === 'string' ? body : Uint8Array.from(body),
    headers: { 'content-type': 'application/json', ...headers },
  });
  const text = await response.text();
  return {
    status: response.status,
    body: text,
    error: response.ok ? undefined : (JSON.parse(text) as ConnectErrorJson),
  };
}

interface ConnectErrorJson {
  readonly code: string;
  readonly message: string;
  readonly details: readonly { readonly type: string; readonly value: string }[];
}

function detailOf(error: ConnectErrorJson | undefined): ErrorDetail {
  const [detail] = error?.details ?? [];
  expect(detail?.type).toBe('zkl.v1.ErrorDetail');
  return fromBinary(ErrorDetailSchema, Buffer.from(detail!.value, 'base64'));
}

describe('malformed HTTP requests', () => {
  it.each([
    ['invalid JSON', '{"path"'],
    ['a field of another type', '{"path": 7}'],
    ['an unknown field', '{"path": "/x", "paht": "/y"}'],
    ['a list', '[]'],
    ['invalid base64', '{"path": "/x", "data": "***"}'],
    ['an integer out of range', '{"path": "/x", "expectedVersion": 4294967296}'],
    ['deep nesting', `{"path": ${'['.repeat(10_000)}${']'.repeat(10_000)}}`],
    ['the key __proto__', '{"path": "/x", "__proto__": {"x": 1}}'],
  ])('a malformed JSON request fails with MARSHALLING_ERROR and a reason: %s', async (_name, body) => {
    const { status, error } = await post('/zkl.v1.ZnodeService/Set', body);
    expect(status).toBe(400);
    expect(error?.code).toBe('invalid_argument');
    expect(error?.message).toMatch(/^MARSHALLING_ERROR: ./);
    expect(detailOf(error)).toMatchObject({ code: 'MARSHALLING_ERROR', retryable: false });
  });

  it.each(['application/proto', 'application/grpc', 'application/grpc-web'])(
    'a malformed binary message is rejected when sent as %s',
    async (contentType) => {
      const malformed = Uint8Array.of(0xff, 0xff, 0xff);
      const body = contentType === 'application/proto' ? malformed : Uint8Array.of(0, 0, 0, 0, 3, ...malformed);
      const response = await fetch(`${baseUrl}/zkl.v1.ZnodeService/Set`, {
        method: 'POST',
        body,
        headers: { 'content-type': contentType },
      });
      const text = await response.text();
      if (contentType === 'application/proto') {
        expect(response.status).toBe(400);
        expect(detailOf(JSON.parse(text) as ConnectErrorJson)).toMatchObject({ code: 'MARSHALLING_ERROR' });
      } else if (contentType === 'application/grpc-web') {
        expect(text).toMatch(/grpc-status: 13\r\n/);
        expect(text).toMatch(/grpc-message: MARSHALLING_ERROR: /);
        expect(text).toMatch(/grpc-status-details-bin: ./);
      } else {
        expect(response.status).toBe(200);
      }
    },
  );

  it.each([
    ['a frame that is cut short', Uint8Array.of(0, 0, 0, 0, 9, 1)],
    ['a frame that claims four gigabytes', Uint8Array.of(0, 0xff, 0xff, 0xff, 0xff, 1)],
    ['two messages', Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0)],
    ['no message', new Uint8Array()],
    ['unknown flags', Uint8Array.of(0x7f, 0, 0, 0, 0)],
  ])('a malformed gRPC-Web body gets a typed error: %s', async (_name, body) => {
    const response = await fetch(`${baseUrl}/zkl.v1.ZnodeService/Set`, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/grpc-web' },
    });
    const text = await response.text();
    expect(text).toMatch(/grpc-status: [1-9]/);
    expect(text).toMatch(/grpc-status-details-bin: ./);
    expect(text).toMatch(/grpc-message: (MARSHALLING_ERROR|MESSAGE_TOO_LARGE|UNIMPLEMENTED|BAD_ARGUMENTS)/);
  });

  it('a wrong content type, HTTP method or procedure gets an error that explains it', async () => {
    expect((await post('/zkl.v1.ZnodeService/Get', '{}', { 'content-type': 'text/plain' })).error?.message).toContain(
      'set Content-Type to application/json',
    );
    expect((await post('/zkl.v1.WatchService/Watch', '{}')).error?.message).toContain(
      'set Content-Type to application/connect+json',
    );
    const wrongMethod = await fetch(`${baseUrl}/zkl.v1.ZnodeService/Set`);
    expect(wrongMethod.status).toBe(405);
    expect(((await wrongMethod.json()) as ConnectErrorJson).message).toContain('use POST');
    const noProcedure = await post('/zkl.v1.ZnodeService/Sett', '{}');
    expect(noProcedure).toMatchObject({ status: 404, error: { code: 'unimplemented' } });
  });

  it.each([
    ['comparisons', { path: '/', exists: true }],
    ['then', { exists: { path: '/' } }],
    ['otherwise', { exists: { path: '/' } }],
  ])('the error for too many items in %s names the exact limit', { tags: 'slow' }, async (list, item) => {
    const transact = (length: number) =>
      post('/zkl.v1.ZnodeService/Transact', JSON.stringify({ [list]: Array.from({ length }, () => item) }));
    expect((await transact(1_024)).status).toBe(200);
    expect((await transact(1_025)).error?.message).toContain(`"${list}" has 1025 items, and the limit is 1024`);
  });

  it(
    'a message over the size limit is rejected, even if it is small before decompression',
    { tags: 'slow' },
    async () => {
      const large = JSON.stringify({ path: '/x', data: 'A'.repeat(8_000_000) });
      expect(detailOf((await post('/zkl.v1.ZnodeService/Set', large)).error)).toMatchObject({
        code: 'MESSAGE_TOO_LARGE',
      });
      const bomb = gzipSync(large);
      expect(bomb.byteLength).toBeLessThan(20_000);
      expect(
        detailOf((await post('/zkl.v1.ZnodeService/Set', bomb, { 'content-encoding': 'gzip' })).error),
      ).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
      expect(
        detailOf((await post('/zkl.v1.ZnodeService/Set', deflateSync(large), { 'content-encoding': 'deflate' })).error),
      ).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
    },
  );

  it.each(['application/json', 'application/grpc-web'])(
    'an oversized %s body is refused before it is sent, and the sender can still finish it',
    async (contentType) => {
      const body = Buffer.alloc(8_000_000);
      body.writeUInt32BE(body.length - 5, 1);
      const head = (length: number, type: string) =>
        `POST /zkl.v1.ZnodeService/Get HTTP/1.1\r\nHost: localhost\r\nContent-Type: ${type}\r\nContent-Length: ${length}\r\n\r\n`;
      const socket = connectTcp(port, '127.0.0.1').setEncoding('latin1');
      let received = '';
      socket.on('data', (text: string) => (received += text));
      const receive = async (text: string) => {
        while (!received.includes(text)) await once(socket, 'data');
      };

      socket.write(head(body.length, contentType));
      socket.write(body.subarray(0, 5));
      await receive('\r\n\r\n');
      expect(received).toMatch(/^connection: keep-alive/im);
      await receive('MESSAGE_TOO_LARGE');

      socket.write(body.subarray(5));
      socket.write(`${head(12, 'application/json')}{"path":"/"}`);
      await receive('"stat"');
      socket.destroy();
    },
  );

  it('gzip and deflate requests are accepted, and an unknown compression is rejected', async () => {
    const message = gzipSync(JSON.stringify({ path: '/' }));
    expect((await post('/zkl.v1.ZnodeService/Get', message, { 'content-encoding': 'gzip' })).status).toBe(200);
    const deflated = deflateSync(JSON.stringify({ path: '/' }));
    expect((await post('/zkl.v1.ZnodeService/Get', deflated, { 'content-encoding': 'deflate' })).status).toBe(200);
    expect(
      detailOf((await post('/zkl.v1.ZnodeService/Get', message, { 'content-encoding': 'deflate' })).error),
    ).toMatchObject({ code: 'MARSHALLING_ERROR' });
    expect(
      detailOf((await post('/zkl.v1.ZnodeService/Get', message, { 'content-encoding': 'rot13' })).error),
    ).toMatchObject({ code: 'UNIMPLEMENTED' });
  });

  it.each([
    ['an unparsable deadline', { 'connect-timeout-ms': 'soon' }],
    ['a deadline that is too long', { 'connect-timeout-ms': '99999999999' }],
  ])('a request is rejected if it has %s', async (_name, headers) => {
    expect(detailOf((await post('/zkl.v1.ZnodeService/Get', '{"path": "/"}', headers)).error)).toMatchObject({
      code: 'MARSHALLING_ERROR',
    });
  });

  it('the server survives requests with an unparsable host or path', async () => {
    const raw = (lines: string): Promise<string> =>
      new Promise((resolve, reject) => {
        const socket = connectTcp(port, '127.0.0.1', () => socket.end(lines));
        let answer = '';
        socket.on('data', (chunk) => (answer += chunk.toString()));
        socket.on('close', () => resolve(answer));
        socket.on('error', reject);
      });
    const path = '/zkl.v1.ZnodeService/Get';
    const tail = 'content-type: application/json\r\ncontent-length: 2\r\n\r\n{}';
    expect(await raw(`POST ${path} HTTP/1.1\r\nhost: [\r\nconnection: close\r\n${tail}`)).toMatch(/^HTTP\/1\.1 400 /);
    expect(await raw(`POST //${path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n${tail}`)).toMatch(/^HTTP\/1\.1 404 /);
    expect((await post(path, '{"path": "/"}')).status).toBe(200);
  });

  it('the server keeps serving after a request is cut off in the middle of its body', async () => {
    await new Promise<void>((resolve) => {
      const request = httpRequest(`${baseUrl}/zkl.v1.ZnodeService/Get`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'content-length': 100 },
      });
      request.on('error', () => resolve());
      request.write('{"path"', () => request.destroy());
    });
    expect((await post('/zkl.v1.ZnodeService/Get', '{"path": "/"}')).status).toBe(200);
  });
});

describe('cross-origin requests from browsers', () => {
  const preflight = (origin: string): Promise<Response> =>
    fetch(`${baseUrl}/zkl.v1.ZnodeService/Get`, {
      method: 'OPTIONS',
      headers: {
        origin,
        'access-control-request-method': 'POST',
        'access-control-request-headers': 'content-type,traceparent',
      },
    });

  it.each(['http://localhost:5173', 'http://127.0.0.1', 'http://[::1]:8080', 'https://console.example'])(
    'CORS allows the origin %s',
    async (origin) => {
      const allowed = await preflight(origin);
      expect(allowed.status).toBe(204);
      expect(allowed.headers.get('access-control-allow-origin')).toBe(origin);
      expect(allowed.headers.get('access-control-allow-headers')?.toLowerCase()).toContain('connect-protocol-version');
      expect(allowed.headers.get('access-control-allow-headers')).toContain('traceparent');
      const response = await fetch(`${baseUrl}/zkl.v1.ZnodeService/Get`, {
        method: 'POST',
        body: '{"path": "/"}',
        headers: { origin, 'content-type': 'application/json' },
      });
      expect(response.status).toBe(200);
      expect(response.headers.get('access-control-allow-origin')).toBe(origin);
    },
  );

  it.each(['https://evil.example', 'http://localhost.evil.example', 'null', 'nonsense'])(
    'requests from the origin %s are refused, including writes',
    async (origin) => {
      expect((await preflight(origin)).status).toBe(403);
      const path = '/written-by-a-page';
      expect((await post('/zkl.v1.ZnodeService/Create', JSON.stringify({ path }), { origin })).status).toBe(403);
      expect((await post('/zkl.v1.ZnodeService/Get', JSON.stringify({ path }))).status).toBe(404);
    },
  );
});

it.each(['/readyz', '/livez'])('the 404 for %s on the client port names adminAddress', async (path) => {
  const response = await fetch(`${baseUrl}${path}`);
  expect(response.status).toBe(404);
  expect(await response.text()).toContain('adminAddress');
});
