import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';

const run = promisify(execFile);
const cleanup = new Cleanup();
let baseUrl = '';

beforeAll(async () => void ({ baseUrl } = await startServer(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

/** Runs curl, and returns the HTTP version, the status and the body. */
async function curl(...args: string[]): Promise<{ version: string; status: number; body: string }> {
  const { stdout } = await run('curl', ['-sS', '--max-time', '60', '-w', '\n%{http_version} %{http_code}', ...args]);
  const at = stdout.lastIndexOf('\n');
  const [version = '', status = ''] = stdout.slice(at + 1).split(' ');
  return { version, status: Number(status), body: stdout.slice(0, at) };
}

const JSON_TYPE = ['-H', 'content-type: application/json'];

describe('curl', () => {
  it.each([
    ['HTTP/1.1', '--http1.1', '1.1'],
    ['HTTP/2 without TLS', '--http2-prior-knowledge', '2'],
  ])('curl writes and reads with JSON over %s', async (_name, flag, version) => {
    const path = `/curl-${version}`;
    const created = await curl(
      flag,
      ...JSON_TYPE,
      '-d',
      JSON.stringify({ path, data: 'b25l' }),
      `${baseUrl}/zkl.v1.ZnodeService/Create`,
    );
    expect(created).toMatchObject({ status: 200, version });
    expect(JSON.parse(created.body)).toMatchObject({ path, stat: { dataLength: 3 } });
    const got = await curl(flag, ...JSON_TYPE, '-d', JSON.stringify({ path }), `${baseUrl}/zkl.v1.ZnodeService/Get`);
    expect(JSON.parse(got.body)).toMatchObject({ data: 'b25l' });
  });

  it('curl reads a znode with a GET request', async () => {
    const message = encodeURIComponent(JSON.stringify({ path: '/' }));
    const got = await curl(`${baseUrl}/zkl.v1.ZnodeService/Get?connect=v1&encoding=json&message=${message}`);
    expect(got.status).toBe(200);
    expect(JSON.parse(got.body)).toHaveProperty('stat');
  });

  it('curl scrapes the metrics', async () => {
    await curl(...JSON_TYPE, '-d', '{"path": "/nothing"}', `${baseUrl}/zkl.v1.ZnodeService/Get`);
    const { status, body } = await curl(`${baseUrl}/metrics`);
    expect(status).toBe(200);
    const labels = 'server_id="1",cluster_id="zkl"';
    expect(body).toContain(`zkl_serving{${labels}} 1`);
    expect(body).toContain(`zkl_leading{${labels}} 1`);
    expect(body).toMatch(/^zkl_requests_total\{method="Get",code="NO_NODE",.*\} [1-9]/m);
    expect(body).toMatch(/^zkl_request_duration_seconds_count\{/m);
    expect(body).toMatch(/^zkl_event_loop_delay_p99_seconds\{/m);
    expect((await curl('-X', 'POST', `${baseUrl}/metrics`)).status).toBe(405);
  });
});
