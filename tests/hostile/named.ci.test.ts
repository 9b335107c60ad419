// Tests that an operator can tell who repeats a failing request, whichever protocol it uses.
import { createClient as connectClient } from '@connectrpc/connect';
import { createClient } from '@zkl/client-sdk';
import { Inspector, type ClientUsage } from '@zkl/client-sdk/inspect';
import { SessionService, ZnodeService } from '@zkl/protocol';
import { requests as r } from '@zkl/zookeeper/testing';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { codeOf, fileWith, POLICY, tokenOf, transportOf, WAYS } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { CONNECT_GRANT } from '../zookeeper/guarded.ts';
import { openSession, startZklServer } from '../zookeeper/harness.ts';

const RETRIES = 20;
const cleanup = new Cleanup();
let site: Awaited<ReturnType<typeof startZklServer>>;
let inspector: Inspector;

const clientOf = (name: string) =>
  cleanup.use(
    createClient({ endpoints: [site.address], credentials: { token: tokenOf(name) }, timeoutMs: PATIENCE_MS }),
  );
const repeat = (send: () => Promise<unknown>) => Promise.all(Array.from({ length: RETRIES }, send));
const usageOf = async (name: string): Promise<ClientUsage | undefined> =>
  (await inspector.listClients()).clients.find(({ caller }) => caller === name);
const scrape = async (): Promise<string> =>
  (await fetch(`${site.baseUrl}/metrics`, { headers: { authorization: `Bearer ${tokenOf('monitor')}` } })).text();

beforeAll(async () => {
  site = await startZklServer(cleanup, { auth: { policyFile: await fileWith(cleanup, POLICY + CONNECT_GRANT) } });
  inspector = new Inspector(clientOf('monitor'));
  await clientOf('ops').create('/top/app', '', { parents: true });
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function expectFailures(count: number, send: () => Promise<unknown>): Promise<void> {
  const before = (await usageOf('app'))?.failures ?? 0;
  await send();
  expect((await usageOf('app'))?.failures).toBe(before + count);
  expect(await scrape()).toMatch(new RegExp(`^zkl_owner_failures_total\\{owner="app",.*\\} ${before + count}$`, 'm'));
}

it("names the caller of failing writes and of watches on the SDK's stream", async () => {
  const app = clientOf('app');
  await expectFailures(RETRIES, () => repeat(() => app.create('/top/app').catch(() => undefined)));
  await repeat(() => app.watch('/top/app').ready());
  expect(await usageOf('app')).toMatchObject({ address: '', watches: RETRIES, serverIds: [1] });
  expect(await usageOf('ops')).toMatchObject({ watches: 0, failures: 0 });
});

it.each(WAYS)('names the caller of failing unary calls by %s', async (way) => {
  const znodes = connectClient(ZnodeService, transportOf(cleanup, site.server.address.port, way, tokenOf('app')));
  await expectFailures(RETRIES, () => repeat(() => codeOf(znodes.create({ path: '/top/app' }))));
});

it('names the caller of a ZooKeeper client, with its session, its watches, and failing reads and writes', async () => {
  const { client } = await openSession(cleanup, site.address);
  await client.call(r.auth('digest', `user:${tokenOf('other')}`));
  for (let n = 0; n < RETRIES; n++) {
    await client.send(r.exists(`/top/apple/${n}`, true));
    await client.send(r.getData('/top/apple'));
    await client.send(r.delete('/top/apple'));
  }
  const expected = { connections: 1, sessions: 1, watches: RETRIES, failures: 2 * RETRIES };
  expect(await usageOf('other')).toMatchObject(expected);
});

it('names the caller of a session that has no stream', async () => {
  const transport = transportOf(cleanup, site.server.address.port, 'gRPC', tokenOf('writer'));
  await connectClient(SessionService, transport).open({ timeoutMs: 120_000, secretHash: new Uint8Array(32) });
  expect(await usageOf('writer')).toMatchObject({ sessions: 1 });
  const { sessions } = await inspector.listSessions();
  expect(sessions.filter(({ client }) => client?.caller === 'writer')).toMatchObject([
    { client: { address: '127.0.0.1' } },
  ]);
});

// Other systems have only one loopback address.
it.runIf(process.platform === 'linux')('has metrics for ten owners, however many addresses connect', async () => {
  for (let host = 2; host < 22; host++) {
    const socket = connect({ host: '127.0.0.1', port: site.server.address.port, localAddress: `127.0.0.${host}` });
    await openSession(cleanup, socket);
  }
  expect((await inspector.listClients()).clients.filter(({ address }) => address !== '').length).toBeGreaterThanOrEqual(
    20,
  );
  const owners = new Set(Array.from((await scrape()).matchAll(/^zkl_owner_\w+\{owner="(.*?)"/gm), ([, name]) => name));
  expect(owners.size).toBe(10);
  expect(owners).toContain('app');
});
