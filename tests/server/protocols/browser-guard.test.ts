import { request as httpRequest } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';

const cleanup = new Cleanup();
let port = 0;
beforeAll(async () => {
  const { server } = await startServer(cleanup, {
    allowedHosts: ['node.corp.example', '.lab.example'],
    corsAllowedOrigins: ['loopback', 'https://console.example'],
  });
  ({ port } = server.address);
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const MESSAGE = encodeURIComponent('{"path":"/"}');
const READ = `/zkl.v1.ZnodeService/Get?connect=v1&encoding=json&message=${MESSAGE}`;

/** Sends a request to the server with any Host header, as if DNS had resolved that name to it. */
function ask(
  method: string,
  path: string,
  headers: Record<string, string>,
  body = '',
): Promise<{ status: number | undefined; body: string; allowedOrigin: string | undefined }> {
  return new Promise((resolve, reject) => {
    const request = httpRequest({ host: '127.0.0.1', port, method, path, headers }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += chunk.toString()));
      response.on('end', () =>
        resolve({
          status: response.statusCode,
          body: text,
          allowedOrigin: response.headers['access-control-allow-origin'],
        }),
      );
    });
    request.on('error', reject);
    request.end(body);
  });
}

const post = (headers: Record<string, string>): ReturnType<typeof ask> =>
  ask('POST', '/zkl.v1.ZnodeService/Get', { 'content-type': 'application/json', ...headers }, '{"path": "/"}');

describe('a GET request, which any web page can send', () => {
  it.each([
    ['an address', '10.1.2.3:7001'],
    ['an IPv6 address', '[fd00::1]:7001'],
    ['the end of a tunnel', 'localhost:9999'],
    ['a name below localhost', 'zkl.localhost'],
    ['a service of a compose file', 'zkl-1:7001'],
    ['a service of Kubernetes', 'zkl.default.svc:7001'],
    ['the full name of one', 'zkl-0.zkl.default.svc.cluster.local'],
    ['a name that is allowed', 'NODE.corp.example.:7001'],
    ['a name below one that is allowed', 'a.b.lab.example'],
    ['the host of an origin that is allowed', 'console.example'],
  ])('a GET request is served if its Host is %s: %s', async (_what, host) => {
    const { status, body } = await ask('GET', READ, { host });
    expect(status).toBe(200);
    expect(JSON.parse(body)).toHaveProperty('stat');
  });

  it.each([
    'rebound.example:7001',
    'localhost.rebound.example',
    '127.0.0.1.rebound.example',
    'corp.example',
    'lab.example.rebound.example',
  ])('a GET request with the Host %s is refused, because anyone could point that name at the server', async (host) => {
    const { status, body } = await ask('GET', READ, { host });
    expect(status).toBe(403);
    const error = JSON.parse(body) as { code: string; message: string };
    expect(error.code).toBe('permission_denied');
    expect(error.message).toContain(`"${host.split(':')[0]}"`);
    expect(error.message).toContain('allowedHosts');
  });

  it('the host check uses the URL in the request line if it is absolute', async () => {
    const raw = (target: string): Promise<string> =>
      new Promise((resolve, reject) => {
        const socket = connectTcp(port, '127.0.0.1');
        let answer = '';
        socket.on('data', (chunk) => (answer += chunk.toString()));
        socket.on('close', () => resolve(answer));
        socket.on('error', reject);
        socket.write(`GET ${target} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n`);
      });
    expect(await raw(`http://localhost:7001${READ}`)).toMatch(/^HTTP\/1\.1 200 /);
    expect(await raw(`http://rebound.example${READ}`)).toMatch(/^HTTP\/1\.1 403 /);
  });
});

describe('requests that are served under any host name', () => {
  const host = 'zkl.anything.example:7001';

  it('POST requests without an Origin (curl, clients, proxies) are served under any host name', async () => {
    expect((await post({ host })).status).toBe(200);
  });

  it('/metrics is served under any host name, even with a query string', async () => {
    expect((await ask('GET', '/metrics', { host })).body).toContain('zkl_serving');
    expect((await ask('GET', '/metrics?format=prometheus', { host })).body).toContain('zkl_serving');
    expect(await ask('HEAD', '/metrics', { host })).toMatchObject({ status: 200, body: '' });
  });

  it('gRPC is served under any host name', async () => {
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    cleanup.add(() => session.destroy());
    const stream = session.request({
      ':method': 'POST',
      ':authority': host,
      ':path': '/zkl.v1.RegisterService/Read',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.end(Buffer.alloc(5));
    const trailers = new Promise<Record<string, unknown>>((resolve) => stream.once('trailers', resolve));
    stream.resume();
    expect(await trailers).toMatchObject({ 'grpc-status': '0' });
  });
});

describe('same-origin requests from a page that the server itself delivered', () => {
  it.each([
    ['10.0.0.5:7001', 'http://10.0.0.5:7001'],
    ['[fd00::1]:7001', 'http://[fd00::1]:7001'],
    ['node.corp.example', 'https://node.corp.example'],
    ['node.corp.example:80', 'http://node.corp.example'],
  ])('a same-origin request is accepted: host %s, origin %s', async (host, origin) => {
    expect(await post({ host, origin })).toMatchObject({ status: 200, allowedOrigin: origin });
  });

  it.each([
    ['another port of the same machine', '10.0.0.5:7001', 'http://10.0.0.5:8080', 'corsAllowedOrigins'],
    ['a name that was made to point here', 'rebound.example:7001', 'http://rebound.example:7001', 'allowedHosts'],
    ['no origin at all', '10.0.0.5:7001', 'null', 'corsAllowedOrigins'],
  ])('a request is not treated as same-origin if it has %s', async (_what, host, origin, option) => {
    const { status, body, allowedOrigin } = await post({ host, origin });
    expect({ status, allowedOrigin }).toEqual({ status: 403, allowedOrigin: undefined });
    expect(body).toContain(option);
  });

  it('an allowed origin is accepted under any host name', async () => {
    for (const origin of ['https://console.example', 'http://localhost:5173']) {
      expect((await post({ host: 'zkl.anything.example', origin })).status).toBe(200);
    }
  });
});
