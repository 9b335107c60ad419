import { ZXID_ZERO } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import type { FrontEndLimits } from '../limits.ts';
import { CREATE_FLAGS, ERROR, JuteWriter, MemoryHost, OP, requests as r, type RawRequest } from '../testing/index.ts';

async function start(limits: Partial<FrontEndLimits> = {}) {
  const host = new MemoryHost(limits);
  const connection = await host.connect();
  const errorOf = async (request: RawRequest) => (await connection.client.send(request)).error;
  const errorsOf = async (request: RawRequest<{ error: number }[]>) =>
    (await connection.client.call(request)).map(({ error }) => error);
  return { host, errorOf, errorsOf, ...connection };
}

describe('znodes', () => {
  it('are created, read, changed and deleted', async () => {
    const { client, errorOf } = await start();
    const { value: created, zxid } = await client.send(r.create2('/a', 'one'));
    expect(created).toMatchObject({ path: '/a', stat: { czxid: zxid, dataLength: 3, version: 0 } });
    expect(await client.call(r.getData('/a'))).toEqual({ data: Buffer.from('one'), stat: created!.stat });
    expect(await client.call(r.setData('/a', null, 0))).toMatchObject({ version: 1, dataLength: 0 });
    expect((await client.call(r.getData('/a'))).data).toBeNull();
    expect(await client.call(r.create('/a/', '', { flags: CREATE_FLAGS.sequential }))).toBe('/a/0000000000');
    expect(await client.call(r.getChildren2('/a'))).toMatchObject({ children: ['0000000000'], stat: { cversion: 1 } });
    expect(await client.call(r.getAllChildrenNumber('/a'))).toBe(1);
    expect(await client.call(r.sync('/x'))).toBe('/x');
    expect(await errorOf(r.create('/a'))).toBe(ERROR.nodeExists);
    expect(await errorOf(r.setData('/a', '', 0))).toBe(ERROR.badVersion);
    expect(await errorOf(r.delete('/a'))).toBe(ERROR.notEmpty);
    await client.call(r.delete('/a/0000000000'));
    for (const read of [r.exists, r.getData, r.getChildren, r.getAcl, r.getAllChildrenNumber]) {
      expect([await errorOf(read('/a/0000000000')), await errorOf(read('no path'))]).toEqual([-101, -101]);
    }
  });

  it('can be ephemeral, and end with their session', async () => {
    const { host, client, connected, errorOf } = await start();
    for (const path of ['/e1', '/f']) await client.call(r.create(path, '', { flags: CREATE_FLAGS.ephemeral }));
    expect((await client.call(r.exists('/f'))).ephemeralOwner).toEqual(connected!.session);
    expect(await client.call(r.getEphemerals('/e'))).toEqual(['/e1']);
    expect((await client.call(r.getEphemerals(' '))).sort()).toEqual(['/e1', '/f']);
    expect(await errorOf(r.create('/f/child'))).toBe(ERROR.noChildrenForEphemerals);
    await client.call(r.closeSession());
    await client.closed;
    expect(host.state.znodeCount).toBe(1);
  });

  it('can be containers or have a TTL, without any option', async () => {
    const { client, errorOf } = await start();
    expect((await client.call(r.createContainer('/c'))).stat.ephemeralOwner).toEqual(ZXID_ZERO);
    expect((await client.call(r.createTtl('/t', '', 5, { flags: CREATE_FLAGS.ttlSequential }))).path).toMatch(
      /^\/t\d+/,
    );
    const invalid = [r.createTtl('/u', '', 0), r.createTtl('/u', '', 2 ** 40), r.createTtl('/u', '', 5, { flags: 0 })];
    invalid.push(r.create2('/u', '', { flags: CREATE_FLAGS.ttl }), r.create2('/u', '', { flags: 7 }));
    for (const request of invalid) expect(await errorOf(request)).toBe(ERROR.badArguments);
  });

  it('are containers by the operation code, not by the flags', async () => {
    const { client, host, errorOf } = await start();
    await client.call(r.create('/kept', '', { flags: CREATE_FLAGS.container }));
    await client.call(r.createContainer('/container', '', { flags: CREATE_FLAGS.ephemeral }));
    for (const child of ['/kept/a', '/container/a']) await client.call(r.multi(r.create(child), r.delete(child)));
    expect(host.state.emptyContainers(2)).toMatchObject([{ path: '/container' }]);
    expect(await errorOf(r.createContainer('/c', '', { flags: CREATE_FLAGS.sequential }))).toBe(ERROR.badArguments);
  });

  it('need a valid path and a value within the limit, and the connection continues', async () => {
    const { client, errorOf } = await start();
    expect(await errorOf(r.create('/a//b'))).toBe(ERROR.badArguments);
    expect(await errorOf(r.create('/a', Buffer.alloc(1_048_577)))).toBe(ERROR.badArguments);
    expect(await client.call(r.create('/a', Buffer.alloc(1_048_576)))).toBe('/a');
  });
});

describe('a multi', () => {
  it('returns one result for each operation, with a stat for create2', async () => {
    const { client } = await start();
    const parts = [r.create('/a'), r.create2('/b'), r.createContainer('/c'), r.setData('/a', 'x'), r.check('/a', 1)];
    expect(await client.call(r.multi(...parts, r.delete('/b')))).toMatchObject([
      { op: OP.create, value: '/a' },
      { op: OP.create2, value: { path: '/b', stat: { version: 0 } } },
      { op: OP.create2, value: { path: '/c' } },
      { op: OP.setData, value: { version: 1 } },
      { op: OP.check },
      { op: OP.delete },
    ]);
  });

  it('names the first operation that fails, and changes nothing', async () => {
    const { host, errorsOf } = await start();
    const invalid = r.create('/i', '', { acl: [] });
    expect(await errorsOf(r.multi(r.create('/a'), r.delete('/none'), r.create('/b')))).toEqual([0, -101, -2]);
    expect(await errorsOf(r.multi(r.create('/a'), invalid, r.create('/b')))).toEqual([0, ERROR.invalidAcl, -2]);
    expect(await errorsOf(r.multi(r.create('/a'), r.setData('/a', ''), invalid))).toEqual([0, 0, ERROR.invalidAcl]);
    expect(await errorsOf(r.multi(r.delete('/none'), invalid))).toEqual([ERROR.noNode, -2]);
    expect(await errorsOf(r.multi(invalid, r.create('/b')))).toEqual([ERROR.invalidAcl, -2]);
    expect(host.state.znodeCount).toBe(1);
  });

  it('stays out of the log if it is empty', async () => {
    const { client, link } = await start();
    expect(await client.call(r.multi())).toEqual([]);
    expect(link.submitted).toBe(0);
  });

  it('may have more operations than a native transaction', { tags: 'slow' }, async () => {
    const { client } = await start();
    await client.call(r.multi(...Array.from({ length: 2_500 }, (_, index) => r.create(`/n${index}`))));
    expect(new Set(await client.call(r.getChildren('/'))).size).toBe(2_501);
  });

  it('of reads sets no watches', async () => {
    const { client, host } = await start();
    await client.call(r.multiRead(r.getData('/', true), r.getChildren('/', true)));
    expect(host.frontEnd.stats.watches).toBe(0);
  });

  it('of reads has independent results', async () => {
    const { client } = await start();
    await client.call(r.create('/a', 'x'));
    expect(await client.call(r.multiRead(r.getData('/none'), r.getData('/a'), r.getChildren('/a')))).toMatchObject([
      { op: OP.error, error: ERROR.noNode },
      { op: OP.getData, value: { data: Buffer.from('x') } },
      { op: OP.getChildren, value: [] },
    ]);
  });
});

describe('other requests', () => {
  it('get an error, and the connection continues', async () => {
    const { client, errorOf } = await start();
    expect(await errorOf(r.check('/'))).toBe(ERROR.unimplemented);
    expect(await errorOf(r.raw(4_711))).toBe(ERROR.unimplemented);
    expect(await errorOf(r.raw(OP.reconfig))).toBe(ERROR.reconfigDisabled);
    expect(await errorOf(r.raw(OP.create, new JuteWriter().int(99).take()))).toBe(ERROR.marshallingError);
    expect(await errorOf(r.multi(r.sync()))).toBe(ERROR.marshallingError);
    expect(await errorOf(r.multiRead(r.delete('/a')))).toBe(ERROR.marshallingError);
    expect(await errorOf(r.removeWatches('/', 9))).toBe(ERROR.marshallingError);
    expect(client.isClosed).toBe(false);
  });
});

describe('/zookeeper', () => {
  it('is empty, needs no grant, and cannot be written', async () => {
    const { client, link, errorOf } = await start();
    expect(await client.call(r.getChildren2(''))).toMatchObject({ children: ['zookeeper'], stat: { numChildren: 1 } });
    expect(await client.call(r.getAllChildrenNumber('/'))).toBe(3);
    expect(await client.call(r.create('/zookeeper', '', { flags: CREATE_FLAGS.sequential }))).toMatch(/\d{10}$/);
    link.isGranted = () => false;
    expect(await client.call(r.exists('/zookeeper'))).toMatchObject({ cversion: -2, numChildren: 2 });
    expect(await client.call(r.getChildren('/zookeeper'))).toEqual(['config', 'quota']);
    expect((await client.call(r.getData('/zookeeper/config', true))).data).toHaveLength(0);
    link.isGranted = () => true;
    expect(await errorOf(r.create('/zookeeper/config'))).toBe(ERROR.nodeExists);
    expect(await errorOf(r.create('/zookeeper/quota/a'))).toBe(ERROR.noAuth);
    expect(await errorOf(r.setData('/zookeeper/config', 'server.1=evil'))).toBe(ERROR.noAuth);
    expect(await errorOf(r.delete('/zookeeper/quota'))).toBe(ERROR.badArguments);
  });

  it('hides znodes that a native client created at its path', async () => {
    const { host, client } = await start();
    await client.call(r.addWatch('/', true));
    const data = Buffer.from('server.1=evil');
    host.apply(
      ...['/zookeeper', '/zookeeper/config'].map(
        (path) => ({ kind: 'create', path, data, mode: 'persistent' }) as const,
      ),
    );
    expect((await client.call(r.getData('/zookeeper/config'))).data).toHaveLength(0);
    expect(await client.call(r.getChildren2('/'))).toMatchObject({ children: ['zookeeper'], stat: { numChildren: 1 } });
    expect(client.events).toEqual([]);
  });
});

describe('large responses', () => {
  it('fail with SYSTEMERROR above the limit', async () => {
    const { client, errorOf, errorsOf } = await start({ responseBytesMax: 100 });
    const name = `/${'n'.repeat(100)}`;
    await client.call(r.create(name, Buffer.alloc(40), { flags: CREATE_FLAGS.ephemeral }));
    expect(await errorOf(r.getChildren('/'))).toBe(ERROR.systemError);
    expect(await errorOf(r.getEphemerals())).toBe(ERROR.systemError);
    expect(await errorsOf(r.multiRead(r.getData(name), r.getData(name)))).toEqual([0, ERROR.systemError]);
    expect(await errorsOf(r.multiRead(r.getChildren('/'), r.getData(name)))).toEqual([-1, -1]);
  });

  it('are counted and logged if the Java client would reject them', async () => {
    const { host, client } = await start();
    await client.call(r.create('/big', Buffer.alloc(1_048_576)));
    await client.call(r.getData('/big'));
    expect(host.frontEnd.stats.oversizedResponses).toBe(1);
    expect(host.lines).toMatchObject([{ event: 'zookeeper_response_oversized', path: '/big' }]);
  });
});
