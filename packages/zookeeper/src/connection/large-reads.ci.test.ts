// Tests of requests that take several turns of the event loop, while other clients write.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { PERMISSION_ALL, ZXID_ZERO, type Command } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { ERROR, MemoryHost, requests as r, type RawRequest } from '../testing/index.ts';

const CHILDREN = 3_000;
const PATHS = Array.from({ length: CHILDREN }, (_, index) => `/a/${1_000 + index}`);
const create = (path: string): Command => ({ kind: 'create', path, data: new Uint8Array(0), mode: 'persistent' });
const remove = (path: string): Command => ({ kind: 'delete', path, expectedVersion: -1 });
const set = (path: string): Command => ({ kind: 'set', path, data: Uint8Array.of(1), expectedVersion: -1 });

/** With a slice of 0 ms, each step of a read takes its own turn. */
async function start(limits = {}) {
  const host = new MemoryHost({ readSliceMs: 0, ...limits });
  host.apply(...['/a', '/b', '/c', ...PATHS].map(create));
  const [{ client, link }, other] = [await host.connect(), await host.connect()];
  /** Calls `between` in each turn until the response is there. */
  const during = async <T>(request: RawRequest<T>, between: (turn: number) => unknown) => {
    const received = client.received.length;
    const response = client.send(request);
    const isAnswered = (): boolean => client.received.slice(received).some((one) => 'xid' in one);
    let turns = 0;
    for (await nextTurn(); !isAnswered(); await nextTurn()) await between(turns++);
    expect(turns).toBeGreaterThan(0);
    return response;
  };
  return { host, client, link, other: other.client, during };
}

const churn = (turn: number): Command[] => [
  ...[`/a/0${turn}`, `/a/2500-${turn}`, `/a/z${turn}`, `/a/\uff5e${turn}`, `/b/${turn}`, `/a/1001/${turn}`].map(create),
  ...[remove(PATHS[turn + 10]!), remove(PATHS.at(-1 - turn)!), remove(PATHS[255 + 256 * turn] ?? '/none')],
  ...[set(PATHS[turn + 500]!), set('/a')],
];
const MULTI_READ = r.multiRead(
  ...[r.getChildren('/b'), r.getData('/a'), r.getChildren('/a'), r.getData('/a/00')],
  ...PATHS.map((path) => r.getData(path)),
);

describe('a large read', () => {
  it.each<[string, RawRequest]>([
    ['getChildren2', r.getChildren2('/a')],
    ['multiRead', MULTI_READ],
  ])('%s shows the state at the zxid of its response', async (_name, request) => {
    const { host, other, during } = await start();
    const response = await during(request, (turn) => host.apply(...churn(turn)));
    expect(response.zxid).toEqual(host.appliedZxid);
    expect(response.value).toEqual(await other.call(request));
  });

  it('lists each child once, in order', async () => {
    const { host, during } = await start();
    const { value } = await during(r.getChildren('/a'), (turn) => host.apply(...churn(turn)));
    const page = host.state.children('/a', { limit: 10_000 });
    expect(value).toEqual(page.kind === 'children' && page.children.map(({ name }) => name));
  });

  it('getAllChildrenNumber counts the state at the zxid of its response', async () => {
    const { host, during } = await start();
    host.apply(...PATHS.flatMap((path) => [create(`${path}/x`), create(`${path}/y`)]));
    const { value } = await during(r.getAllChildrenNumber('/a'), (turn) => host.apply(...churn(turn)));
    expect(host.state.count('/a')).toMatchObject({ count: value });
  });

  it('obeys an ACL that was set meanwhile', async () => {
    const { other, host, during } = await start();
    const acl = [{ scheme: 'ip', id: '192.0.2.1', permissions: PERMISSION_ALL }];
    const protect = () => Promise.all([other.send(r.setAcl('/a', acl)), other.send(r.setAcl('/b', acl))]);
    const { value, zxid } = await during(MULTI_READ, (turn) => turn === 0 && void protect());
    expect(zxid).toEqual(host.appliedZxid);
    expect(value?.slice(0, 3)).toMatchObject(Array(3).fill({ error: ERROR.noAuth }));
  });

  it('reports a znode that was deleted meanwhile, and a list that is too long', async () => {
    const { host, during } = await start();
    const removeAll = () => host.apply(...[...PATHS, '/a'].map(remove));
    expect((await during(r.getChildren('/a'), (turn) => turn === 1 && removeAll())).error).toBe(ERROR.noNode);
    const limited = await start({ responseBytesMax: 16_000 });
    expect((await limited.during(r.getChildren('/a'), () => undefined)).error).toBe(ERROR.systemError);
  });

  it('sees the writes that its client sent before it, and none of those after it', async () => {
    const { client } = await start();
    const [, names, , later] = await Promise.all([
      ...[client.call(r.create('/a/before')), client.call(r.getChildren('/a', true))],
      ...[client.call(r.create('/a/later')), client.call(r.getChildren('/a'))],
    ]);
    expect([names?.slice(CHILDREN), later?.slice(CHILDREN)]).toEqual([['before'], ['before', 'later']]);
    expect(client.events).toMatchObject([{ path: '/a' }]);
  });

  it('waits while the reads of other connections have used up the time slice', async () => {
    const { host, client, link } = await start();
    link.isSliceSpent = true;
    const response = client.call(r.getChildren('/b'));
    await host.settle();
    expect(client.received).toEqual([]);
    link.isSliceSpent = false;
    expect(await response).toEqual([]);
  });
});

it('a large setWatches reports each change once, whether it happens before or after its path is restored', async () => {
  const { host, client, during } = await start();
  const changed: string[] = [];
  await during(r.setWatches(host.appliedZxid, { data: PATHS }), (turn) => {
    changed.push(PATHS[turn]!, PATHS.at(-1 - turn)!);
    host.apply(...changed.slice(-2).map(set));
  });
  expect(client.events.map(({ path }) => path).sort()).toEqual(changed.sort());
  expect(host.frontEnd.stats.watches).toBe(CHILDREN - changed.length);
  expect(client.received.at(-1)).toMatchObject({ zxid: ZXID_ZERO });
});

it('the many watches of a closed connection are removed over several turns', async () => {
  const { host, client, link } = await start();
  const exists = Array.from({ length: 10_000 }, (_, index) => `/missing-${index}`);
  await client.call(r.setWatches(host.appliedZxid, { exists }));
  link.events.onEnd(false, 'the test closed it');
  expect(host.frontEnd.stats.watches).toBeGreaterThan(0);
  host.apply(create(exists.at(-1)!));
  await host.settle();
  await host.settle();
  expect([host.frontEnd.stats.watches, client.events]).toEqual([0, []]);
});
