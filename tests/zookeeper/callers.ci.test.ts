// Tests of how ZooKeeper clients are authenticated as callers, how they are revoked, and when ACLs
// are accepted.
import { writeFile } from 'node:fs/promises';
import { createClient } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { OPEN_ACL, PERMISSION_ALL, PERMISSION_READ } from '@zkl/wire';
import { CREATE_FLAGS, ERROR, requests } from '@zkl/zookeeper/testing';
import { afterEach, expect, it } from 'vitest';
import { fileWith, tokenOf } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { eventually, until } from '../support/until.ts';
import { handshake, newAuthority, type Files } from '../tls/support.ts';
import {
  APP_CALLER,
  APP_GRANT,
  beyondLoopback,
  CONNECT_GRANT,
  digestEntry,
  POLICY,
  startWithPolicy,
} from './guarded.ts';
import { openSession, sendWord, startZklCluster, startZklServer, tryConnect } from './harness.ts';

const cleanup = new Cleanup();
afterEach(() => cleanup[Symbol.asyncDispose]());

const EPHEMERAL = { flags: CREATE_FLAGS.ephemeral };
const PRIVATE = { acl: [digestEntry('user:password')] };
const WITHOUT_APP = POLICY.replace(APP_CALLER, '').replace(APP_GRANT, '');
const OTHER_MACHINE = '192.0.2.7';
const tokenAuth = (name: string) => requests.auth('digest', `user:${tokenOf(name)}`);

async function startWithTls(policy = POLICY) {
  const authority = await newAuthority(cleanup);
  const tls = { mode: 'required', ...(await authority.server()) } as const;
  const site = await startWithPolicy(cleanup, { ...beyondLoopback(), tls }, policy);
  const socketOf = (files: Partial<Files> = { caFile: authority.caFile }) => handshake(site.server.address.port, files);
  return { ...site, authority, socketOf };
}

it('a ZooKeeper client can send a token as its digest password, even after writes, for that connection only', async () => {
  const site = await startWithPolicy(cleanup, {}, `${POLICY}  - { to: anyone, path: /public, allow: [zookeeper] }\n`);
  const { client, connected } = await site.as('anyone');
  await client.call(requests.create('/public'));
  await client.call(requests.auth('digest', 'user:no token'));
  expect((await client.send(requests.create('/app'))).error).toBe(ERROR.noAuth);
  await client.call(tokenAuth('app'));
  await client.call(requests.create('/app'));
  const native = cleanup.use(createClient({ endpoints: [site.address], credentials: { token: tokenOf('ops') } }));
  expect((await new Inspector(native).listSessions()).sessions).toMatchObject([
    { client: { caller: 'app', protocol: 'zookeeper', address: '127.0.0.1' } },
  ]);
  const resumed = await site.as('anyone', connected);
  expect((await resumed.client.send(requests.getData('/app'))).error).toBe(ERROR.noAuth);
});

it("a second caller's token is rejected on a ZooKeeper connection, and the session survives", async () => {
  const site = await startWithPolicy(cleanup);
  const { client, connected } = await site.as('app');
  expect((await client.send(tokenAuth('ops'))).error).toBe(ERROR.authFailed);
  await eventually('the connection to close', client.closed);
  await (await site.as('app', connected)).client.call(requests.create('/app'));
});

it('a token sent in plaintext from another machine is rejected, but an ordinary digest password is accepted', async () => {
  const { client } = await (await startWithPolicy(cleanup, beyondLoopback(OTHER_MACHINE))).as('anyone');
  await client.call(requests.auth('digest', 'user:password'));
  expect((await client.send(tokenAuth('app'))).error).toBe(ERROR.authFailed);
  await eventually('the connection to close', client.closed);
});

it('if TLS is required, ZooKeeper clients are served only over TLS, and authenticate by certificate or token', async () => {
  const { address, authority, socketOf } = await startWithTls();
  expect((await tryConnect(cleanup, address)).connected).toBeUndefined();
  expect(await sendWord(cleanup, address, 'ruok')).toBe('');
  expect(await sendWord(cleanup, await socketOf(), 'srvr')).toContain('not in the whitelist');
  expect(await sendWord(cleanup, await socketOf(await authority.client('zkl:ops')), 'srvr')).toContain('Mode:');

  const certified = (await openSession(cleanup, await socketOf(await authority.client('zkl:app')))).client;
  await certified.call(requests.create('/app', '', { acl: [{ scheme: 'auth', id: '', permissions: PERMISSION_ALL }] }));
  expect((await certified.call(requests.getAcl('/app'))).acl).toMatchObject([{ scheme: 'x509', id: 'CN=zkl:app' }]);
  const readableFrom = (id: string) => ({ acl: [{ scheme: 'ip', id, permissions: PERMISSION_READ }] });
  await certified.call(requests.create('/app/near', '', readableFrom('127.0.0.0/8')));
  await certified.call(requests.create('/app/far', '', readableFrom(OTHER_MACHINE)));

  const { client } = await openSession(cleanup, await socketOf());
  await client.call(tokenAuth('app'));
  expect((await client.send(requests.getData('/app'))).error).toBe(ERROR.noAuth);
  await client.call(requests.getData('/app/near'));
  expect((await client.send(requests.getData('/app/far'))).error).toBe(ERROR.noAuth);

  const foreign = { ...(await (await newAuthority(cleanup)).client('zkl:app')), caFile: authority.caFile };
  expect((await tryConnect(cleanup, await socketOf(foreign))).connected).toBeUndefined();
});

it('only a caller with write permission somewhere can open a ZooKeeper session', async () => {
  const site = await startWithPolicy(
    cleanup,
    {},
    POLICY.replace(CONNECT_GRANT, '  - { to: anyone, path: /, allow: [read] }\n'),
  );
  expect((await tryConnect(cleanup, site.address)).connected).toBeUndefined();
  expect(site.server.status().sessions).toBe(0);
  expect(site.log.events('audit')).toMatchObject([{ method: 'Open', caller: 'anyone', code: 'NO_AUTH' }]);
});

it('changed grants apply to open ZooKeeper connections and their watches', async () => {
  const site = await startWithPolicy(cleanup);
  const [ops, app] = [(await site.as('ops')).client, (await site.as('app')).client];
  await ops.call(requests.create('/app', '', PRIVATE));
  await app.call(requests.auth('digest', 'user:password'));
  await app.call(requests.addWatch('/app'));
  await site.setPolicy(POLICY.replace(APP_GRANT, ''));
  await ops.call(requests.setData('/app', 'unseen'));
  expect((await app.send(requests.getData('/app'))).error).toBe(ERROR.noAuth);
  expect(app.events).toEqual([]);
  await site.setPolicy(POLICY.replace('[admin]', '[read, write]'));
  expect((await ops.send(requests.setData('/app', 'by a former super user'))).error).toBe(ERROR.noAuth);
  await app.call(requests.setData('/app', 'seen'));
  expect(app.events).toHaveLength(1);
});

it('the ZooKeeper session of a revoked token ends, even if its client keeps reconnecting anonymously', async () => {
  const site = await startWithPolicy(cleanup);
  const ops = (await site.as('ops')).client;
  const { client, connected } = await site.as('app', { timeoutMs: 2_000 });
  await client.call(requests.create('/app', '', EPHEMERAL));
  await site.setPolicy(WITHOUT_APP);
  await eventually('the connection to close', client.closed);
  await until(
    'the ephemeral znode to go',
    async () => {
      const { socket } = await tryConnect(cleanup, site.address, connected);
      socket.destroy();
      return (await ops.send(requests.exists('/app'))).error === ERROR.noNode;
    },
    20_000,
  );
});

it('a ZooKeeper client that is disconnected when its token is revoked cannot resume its session', async () => {
  const site = await startWithPolicy(cleanup);
  const { socket, connected } = await site.as('app');
  socket.destroy();
  // This connection never sends the token, so the change of the policy does not close it.
  const silent = await site.as('anyone', connected);
  await site.setPolicy(WITHOUT_APP);
  void silent.client.send(requests.ping());
  await eventually('the connection to close', silent.client.closed);
  const { applied } = site.server.status();
  expect((await tryConnect(cleanup, site.address, connected)).connected).toBeUndefined();
  expect(site.server.status().applied).toEqual(applied);
  expect(site.log.events('audit').at(-1)).toMatchObject({ method: 'Attach', code: 'CREDENTIALS_REFUSED' });
  await site.setPolicy(POLICY);
  await (await site.as('app', connected)).client.call(requests.create('/app'));
});

it('no server resumes the session of a revoked token, even after a restart', async () => {
  const policyFile = await fileWith(cleanup, POLICY);
  const cluster = await startZklCluster(cleanup, 3, { auth: { policyFile } });
  const { socket, client, connected } = await openSession(cleanup, cluster.members[1]!);
  await client.call(tokenAuth('app'));
  socket.destroy();
  await writeFile(policyFile, WITHOUT_APP);
  await cluster.reload();
  await cluster.serve([1]);
  for (const address of cluster.endpoints) {
    const refusals = (): number =>
      cluster.log.events('audit').filter(({ code }) => code === 'CREDENTIALS_REFUSED').length;
    const before = refusals();
    await until(`${address} to refuse the session`, async () => {
      (await tryConnect(cleanup, address, connected)).socket.destroy();
      return refusals() > before;
    });
  }
});

it('a revoked certificate can neither resume its ZooKeeper session nor write to the log', async () => {
  const site = await startWithTls();
  const files = await site.authority.client('zkl:app');
  const { client, connected } = await openSession(cleanup, await site.socketOf(files));
  await site.setPolicy(WITHOUT_APP);
  await eventually('the connection to close', client.closed);
  const { applied } = site.server.status();
  expect((await tryConnect(cleanup, await site.socketOf(files), connected)).connected).toBeUndefined();
  expect(site.server.status().applied).toEqual(applied);
});

it('a server that listens beyond loopback without a policy rejects ACLs, and logs why once', async () => {
  const { address, log } = await startZklServer(cleanup, beyondLoopback());
  const { client } = await openSession(cleanup, address);
  await client.call(requests.create('/a'));
  expect((await client.send(requests.create('/b', '', PRIVATE))).error).toBe(ERROR.invalidAcl);
  expect((await client.send(requests.setAcl('/a', PRIVATE.acl))).error).toBe(ERROR.invalidAcl);
  const inMulti = await client.call(requests.multi(requests.create('/b', '', PRIVATE)));
  expect(inMulti).toMatchObject([{ error: ERROR.invalidAcl }]);
  expect(log.events('acl_rejected')).toMatchObject([
    { path: '/b', message: expect.stringContaining('policy') as string },
  ]);
});

it('the server warns while a changed policy lets callers bypass the ACL of a znode', async () => {
  const site = await startWithPolicy(cleanup, beyondLoopback());
  const native = cleanup.use(createClient({ endpoints: [site.address], credentials: { token: tokenOf('ops') } }));
  const isWarned = async () => (await native.cluster.status()).security?.aclsUnprotected;
  const readable = (path: string): string => `${POLICY}  - { to: anyone, path: ${path}, allow: [read] }\n`;
  const { client } = await site.as('ops');
  // Create more znodes with ACLs than the server's scan for unprotected ACLs covers in one step.
  const others = Array.from({ length: 2_100 }, (_, index) => requests.create(`/other-${index}`, '', PRIVATE));
  await client.call(requests.multi(...others, requests.create('/app'), requests.create('/app/key', '', PRIVATE)));
  await site.setPolicy(readable('/public'));
  expect(await isWarned()).toBe(false);
  await site.setPolicy(readable('/app'));
  await until(isWarned);
  expect(site.log.events('acl_unprotected')).toMatchObject([{ path: '/app/key' }]);
  expect((await client.send(requests.create('/app/new', '', PRIVATE))).error).toBe(ERROR.invalidAcl);
  await client.call(requests.setAcl('/app/key', OPEN_ACL));
  expect(await isWarned()).toBe(false);
});
