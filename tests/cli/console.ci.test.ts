import { once } from 'node:events';
import { request, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { Inspector } from '@zkl/client-sdk/inspect';
import { createClient } from '@zkl/client-sdk/web';
import { createServer } from '@zkl/server';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../auth/support.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startCluster, type Cluster } from '../support/cluster.ts';
import { startZkl, zkl, type RunningZkl } from './run-zkl.ts';

const WHO_AM_I = '/zkl.v1.AuthService/WhoAmI';

const cleanup = new Cleanup();
let cluster: Cluster;
let proxy: RunningZkl;
let link: URL;
let secret: string;

async function statusOf(origin: string, method: string, path: string, headers: OutgoingHttpHeaders = {}) {
  const { hostname, port } = new URL(origin);
  const [response] = (await once(request({ hostname, port, method, path, headers }).end(), 'response')) as [
    IncomingMessage,
  ];
  response.resume();
  expect(response.headers['access-control-allow-origin']).toBeUndefined();
  return response.statusCode;
}

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const codeOf = (url: URL): string => url.hash.slice('#code='.length);
const logIn = (url: URL) => fetch(new URL('login', url), { method: 'POST', headers: bearer(codeOf(url)) });

beforeAll(async () => {
  const auth = { policyFile: await fileWith(cleanup, POLICY) };
  cluster = await startCluster(cleanup, 3, { auth, console: 'auto', peerSecret: 'the secret of all servers' });
  const tokenFile = await fileWith(cleanup, tokenOf('ops'));
  proxy = cleanup.use(
    startZkl(['console', '--endpoints', cluster.endpoints.join(','), '--token-file', tokenFile, '--json']),
  );
  link = new URL((await proxy.line(({ command }) => command === 'console'))['url'] as string);
  secret = await (await logIn(link)).text();
});
afterAll(() => cleanup[Symbol.asyncDispose]());

it("a server with a policy serves the console's files to anybody, but only under its own host names", async () => {
  expect(await statusOf(cluster.url(1), 'GET', '/', { 'sec-fetch-site': 'cross-site' })).toBe(302);
  expect(await statusOf(cluster.url(1), 'GET', '/console/')).toBe(200);
  expect(await statusOf(cluster.url(1), 'GET', '/console/', { host: 'rebound.example.org' })).toBe(403);
});

it('an embedded server has no console by default, and names the option', async () => {
  await using own = new Cleanup();
  const server = own.use(await createServer({ dataDir: await temporaryDirectory(own), port: 0, logger: false }));
  const response = await fetch(`http://127.0.0.1:${server.address.port}/`);
  expect([response.status, await response.text()]).toEqual([404, expect.stringContaining('--console on')]);
});

it('`zkl console` accepts each login link once, and prints the next', async () => {
  expect((await logIn(link)).status).toBe(403);
  const next = new URL((await proxy.line(({ url }) => url !== link.href))['url'] as string);
  expect(await statusOf(link.origin, 'POST', WHO_AM_I, bearer(codeOf(next)))).toBe(403);
  expect(await (await logIn(next)).text()).toBe(secret);
});

it('`zkl console` forwards only known calls that have its secret, host and origin', async () => {
  const post = (path: string, headers: OutgoingHttpHeaders = {}) =>
    statusOf(link.origin, 'POST', path, { ...bearer(secret), ...headers });
  expect(await post(WHO_AM_I, { origin: link.origin })).toBe(200);
  expect(await statusOf(link.origin, 'POST', WHO_AM_I)).toBe(403);
  expect(await post(WHO_AM_I, bearer(tokenOf('ops')))).toBe(403);
  expect(await post(WHO_AM_I, { origin: 'http://127.0.0.1:3000' })).toBe(403);
  expect(await post(WHO_AM_I, { origin: 'null' })).toBe(403);
  expect(await post(WHO_AM_I, { host: `localhost:${link.port}` })).toBe(403);
  expect(await statusOf(link.origin, 'GET', WHO_AM_I)).toBe(404);
  for (const path of ['/zkl.v1.BackupService/Backup', cluster.url(1) + WHO_AM_I, `//${cluster.members[1]}${WHO_AM_I}`])
    expect(await post(path), path).toBe(404);
});

it('`zkl console` reports refused credentials or a port in use before it prints a link', async () => {
  const run = (token: string, ...words: string[]) =>
    zkl(['console', '--endpoints', cluster.endpoints[0]!, ...words], { environment: { ZKL_TOKEN: token } });
  expect(await run('wrong')).toMatchObject({ stdout: '', stderr: expect.stringContaining('refused') as string });
  expect(await run(tokenOf('ops'), '--port', link.port)).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('EADDRINUSE') as string,
  });
});

it("`zkl console` uses the CLI's credentials, and keeps a watch through the loss of its server", async () => {
  await using client = createClient({ endpoints: [link.origin], credentials: { token: secret }, timeoutMs: 60_000 });
  expect((await client.cluster.whoami()).caller).toBe('ops');
  await expect(client.cluster.transferLeadership(9)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
  const seen: string[] = [];
  const watch = client.watch('/', { scope: 'subtree' });
  await watch.ready();
  void (async () => {
    for await (const event of watch) if (event.type === 'created') seen.push(event.path);
  })().catch(() => undefined);
  await client.create('/before');
  await cluster.kill([(await new Inspector(client).overview()).serverId]);
  await client.create('/after');
  await expect.poll(() => seen).toEqual(['/before', '/after']);
  expect(await proxy.stop()).toBe(0);
});
