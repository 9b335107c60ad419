import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { loadFiles } from './build/load-files.ts';
import { serveConsole } from './index.ts';

async function request(path: string, headers: IncomingHttpHeaders = {}, method = 'GET') {
  const result = { status: 0, headers: {} as OutgoingHttpHeaders, body: Buffer.alloc(0) };
  await serveConsole(
    path,
    { method, headers },
    {
      writeHead: (status, sent) => Object.assign(result, { status, headers: sent }),
      end: (body) => (result.body = Buffer.from(body)),
    },
  );
  return result;
}

const referencedBy = (html: string): string[] => [...html.matchAll(/(?:href|src)="([^"]+)"/g)].map(([, name]) => name!);

it('stays within its size limits, before the first view and in all', async () => {
  const files = await loadFiles();
  const sizeOf = (names: Iterable<string>) => [...names].reduce((sum, name) => sum + files.get(name)!.gzip.length, 0);
  const first = referencedBy(gunzipSync(files.get('index.html')!.gzip).toString());
  expect(sizeOf(['index.html', ...first])).toBeLessThan(127_000);
  expect(sizeOf(files.keys())).toBeLessThan(455_000);
});

it('lets browsers cache the files that the page names, but not the page', async () => {
  const page = await request('/console/');
  expect(page.headers).toMatchObject({ 'cache-control': 'no-cache', 'content-type': 'text/html; charset=utf-8' });
  const names = referencedBy(page.body.toString());
  expect(names.length).toBeGreaterThan(2);
  for (const name of names) {
    const { status, headers } = await request(`/console/${name}`);
    expect([name, status, headers['cache-control']]).toEqual([name, 200, 'max-age=31536000, immutable']);
  }
});

it.each([
  ['gzip, br', true],
  ['br;q=1, GZIP;q=0.5', true],
  ['gzip;q=0, identity', false],
  ['br', false],
])('for accept-encoding "%s", compresses: %s', async (accepted, isCompressed) => {
  const { headers, body } = await request('/console/', { 'accept-encoding': accepted });
  expect(headers['content-encoding']).toBe(isCompressed ? 'gzip' : undefined);
  expect(headers['content-length']).toBe(body.length);
  expect((isCompressed ? gunzipSync(body) : body).toString()).toMatch(/^<!doctype html>/);
});

it.each([
  ['GET', '/', 302, { location: 'console/' }],
  ['GET', '/console', 302, { location: 'console/' }],
  ['GET', '/console/chunk-AAAAAAAA.js', 404, { 'cache-control': 'no-store' }],
  ['GET', '/console/../package.json', 404, {}],
  ['GET', '/metrics', 404, {}],
  ['POST', '/console/', 405, { allow: 'GET, HEAD' }],
  ['HEAD', '/console/', 200, {}],
])('responds to %s %s with %i and the security headers', async (method, path, status, headers) => {
  const response = await request(path, {}, method);
  expect(response).toMatchObject({ status, headers: { ...headers, 'x-content-type-options': 'nosniff' } });
  expect(response.headers['content-security-policy']).toMatch(/^default-src 'none';.*frame-ancestors 'none'/);
  expect(response.headers['content-security-policy']).not.toContain('unsafe');
  expect(response.body.length === 0).toBe(method === 'HEAD');
});

it('ships the licenses of the bundled libraries and fonts', async () => {
  const text = (await request('/console/licenses.txt')).body.toString();
  for (const name of ['preact', 'lucide', '@bufbuild/protobuf', '@fontsource-variable/inter'])
    expect(text).toMatch(new RegExp(`^${name} \\d`, 'm'));
  expect(text).toContain('SIL OPEN FONT LICENSE');
});
