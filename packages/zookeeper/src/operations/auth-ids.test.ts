import { PERMISSION_ADMIN, PERMISSION_ALL, PERMISSION_READ, QUERY_EXISTS, type Acl } from '@zkl/wire';
import { describe, expect, it, vi } from 'vitest';
import { CONNECTION_LOSS, ERROR, MemoryHost, OP, requests as r } from '../testing/index.ts';

/** ZooKeeper's documentation gives this digest for `super:test`. */
const DIGEST = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU=';
const only = (scheme: string, id: string, permissions = PERMISSION_ALL): Acl => [{ scheme, id, permissions }];

async function start(acl: Acl = only('auth', '')) {
  const host = new MemoryHost();
  const [owner, other] = [await host.connect(), await host.connect({ address: '10.9.9.9' })];
  await owner.client.call(r.auth('digest', 'super:test'));
  await owner.client.call(r.create('/a', 'secret', { acl }));
  return { host, owner, other };
}

it('evaluates an ACL once for all parts of a request, and once for the events of a block', async () => {
  const { host, owner, other } = await start(only('ip', '10.0.0.0/16'));
  await other.client.call(r.addWatch('/a'));
  const [entry] = host.state.aclOf('/a')!;
  // An entry that does not match has its permissions read once in each evaluation.
  const evaluate = vi.fn(() => PERMISSION_ALL);
  Object.defineProperty(entry, 'permissions', { get: evaluate });
  await other.client.call(r.multiRead(...Array.from({ length: 100 }, () => r.getData('/a'))));
  expect(evaluate).toHaveBeenCalledTimes(1);
  await owner.client.call(r.multi(...Array.from({ length: 100 }, () => r.setData('/a', ''))));
  expect(evaluate.mock.calls.length).toBeLessThan(10);
});

describe('an ACL', () => {
  const protectedRequests = [
    ...[r.exists, r.getData, r.getChildren, r.getChildren2, r.getAcl, r.getAllChildrenNumber].map((read) => read('/a')),
    ...[r.setData('/a', ''), r.create('/a/b'), r.setAcl('/a', only('digest', DIGEST))],
  ];

  it('denies every request of a client without the auth ID, including exists', async () => {
    const { owner, other } = await start();
    for (const request of protectedRequests) {
      expect((await other.client.send<unknown>(request)).error, `op ${request.op}`).toBe(ERROR.noAuth);
      expect((await owner.client.send<unknown>(request)).error, `op ${request.op}`).toBe(0);
    }
    expect(await other.client.call(r.multiRead(r.getData('/a')))).toMatchObject([{ error: ERROR.noAuth }]);
    expect(await other.client.call(r.multi(r.check('/a')))).toMatchObject([{ error: ERROR.noAuth }]);
  });

  it('does not bind an administrator, and does not replace a grant', async () => {
    const { owner, other } = await start();
    other.link.isSuper = true;
    owner.link.isGranted = () => false;
    for (const request of protectedRequests) {
      expect((await owner.client.send<unknown>(request)).error, `op ${request.op}`).toBe(ERROR.noAuth);
      expect((await other.client.send<unknown>(request)).error, `op ${request.op}`).toBe(0);
    }
    expect(await other.client.call(r.whoAmI())).toEqual([{ scheme: 'ip', id: '10.9.9.9' }]);
  });

  it('is checked before data or children are loaded', async () => {
    const { other } = await start();
    const read = vi.spyOn(other.link, 'read');
    await other.client.call(r.multiRead(r.getData('/a'), r.getChildren('/a')));
    expect(read.mock.calls.map(([{ query }]) => query)).toEqual([QUERY_EXISTS, QUERY_EXISTS]);
  });

  it('can name a network', async () => {
    const { owner, other } = await start(only('ip', '10.9.0.0/16'));
    expect((await owner.client.send(r.getData('/a'))).error).toBe(ERROR.noAuth);
    expect((await other.client.send(r.getData('/a'))).error).toBe(0);
  });

  it('shows hashes only to clients with ADMIN', async () => {
    const world = only('world', 'anyone', PERMISSION_READ);
    const { owner, other } = await start([...only('auth', '', PERMISSION_ADMIN), ...world, ...world]);
    expect((await owner.client.call(r.getAcl('/a'))).acl).toEqual([...only('digest', DIGEST, 16), ...world]);
    expect((await other.client.call(r.getAcl('/a'))).acl).toEqual([...only('digest', 'super:x', 16), ...world]);
  });

  it('is rejected before the path is looked at if it is invalid or would protect nothing', async () => {
    const { other } = await start();
    const tooLong = Array.from({ length: 257 }, (_, index) => only('digest', `u${index}:h`)).flat();
    for (const acl of [[], only('auth', ''), only('sasl', 'bob'), only('ip', 'x'), only('super', ''), tooLong]) {
      expect((await other.client.send(r.create('/none/b', '', { acl }))).error).toBe(ERROR.invalidAcl);
    }
    other.link.protects = () => false;
    expect((await other.client.send(r.create('/b', '', { acl: only('digest', DIGEST) }))).error).toBe(ERROR.invalidAcl);
    expect((await other.client.send(r.setAcl('/', only('digest', DIGEST)))).error).toBe(ERROR.invalidAcl);
    expect((await other.client.send(r.create('/b'))).error).toBe(0);
  });

  it('with the scheme auth cannot inflate a multi beyond the size of a frame', { tags: 'slow' }, async () => {
    const { client, link } = await new MemoryHost().connect();
    for (let index = 0; index < 16; index++) await client.call(r.auth('digest', `${'u'.repeat(250)}:${index}`));
    const parts = Array.from({ length: 300 }, (_, index) => r.create(`/n${index}`, '', { acl: only('auth', '') }));
    expect((await client.send(r.multi(...parts))).error).toBe(ERROR.badArguments);
    expect(link.submitted).toBe(0);
  });
});

describe('auth', () => {
  it('applies to the requests after it, and not to those before', async () => {
    const { other } = await start();
    const authenticate = vi.spyOn(other.link, 'authenticate');
    const pipeline = [r.setData('/a', ''), r.getData('/a'), r.auth('digest', 'super:test'), r.setData('/a', '')];
    const responses = await Promise.all(pipeline.map((request) => other.client.send<unknown>(request)));
    expect(responses.map(({ error }) => error)).toEqual([ERROR.noAuth, ERROR.noAuth, 0, 0]);
    expect(responses[2]).toMatchObject({ xid: -4, zxid: { epoch: 0, counter: 0 } });
    expect(authenticate.mock.calls).toEqual([['test']]);
    expect(await other.client.call(r.whoAmI())).toContainEqual({ scheme: 'digest', id: 'super' });
  });

  it('belongs to the connection, not to the session', async () => {
    const { host, owner } = await start();
    const { client } = await host.connect({ ...owner.connected });
    expect((await client.send(r.getData('/a'))).error).toBe(ERROR.noAuth);
  });

  it.each([
    ['an unknown scheme', r.auth('kerberos', 'x')],
    ['x509 without a certificate', r.auth('x509', '')],
    ['a token that the server rejects', r.auth('digest', 'u:rejected')],
    ['a very long user name', r.auth('digest', `${'u'.repeat(257)}:p`)],
    ['a malformed body', r.raw(OP.auth)],
    ['SASL', r.raw(OP.sasl)],
  ])('fails for %s, and no later request is executed', async (_, request) => {
    const { client, link } = await new MemoryHost().connect();
    link.authenticate = (token) => Promise.resolve(token !== 'rejected');
    const responses = await Promise.all(
      [r.create('/a'), request, r.create('/b')].map((one) => client.send<unknown>(one)),
    );
    expect(responses.map(({ error }) => error)).toEqual([0, ERROR.authFailed, CONNECTION_LOSS]);
    expect(link.submitted).toBe(1);
  });

  it('accepts 16 different digests', async () => {
    const { client } = await new MemoryHost().connect();
    for (let index = 0; index < 40; index++) await client.call(r.auth('digest', `user:${index % 16}`));
    await client.call(r.auth('ip', ''));
    expect((await client.send(r.auth('digest', 'user:16'))).error).toBe(ERROR.authFailed);
  });
});
