/** A call that is one write keeps its place among the later calls of its client or session. */
import { claim, enqueue, Group, jsonCodec, Lock, Queue, textCodec } from '@zkl/client-sdk';
import type { Calls, Client, Codec, Session } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, ROUND_TRIP_MS, type Scene } from './virtual-time.ts';

type Validate = (value: unknown) => { value: string } | Promise<{ value: string }>;
const schemaOf = (validate: Validate) => jsonCodec({ '~standard': { version: 1, vendor: 'test', validate } });
const SYNCHRONOUS: [string, Codec<string>][] = [
  ['text', textCodec],
  ['JSON', jsonCodec()],
  ['a schema', schemaOf((value) => ({ value: value as string }))],
];
const ASYNCHRONOUS = schemaOf((value) => Promise.resolve({ value: value as string }));

const czxidOf = async (calls: Calls, path: string) => (await calls.exists(path))!.czxid;

describe.each([true, false])('with stream: %s', (stream) => {
  const run = (use: (session: Session, client: Client, scene: Scene) => Promise<void>) =>
    inVirtualTime(async (scene) => {
      const client = await scene.client({ stream });
      await use(await client.session(), client, scene);
    });

  it.each<[string, string, (session: Session) => Promise<unknown>]>([
    ['enqueue', '/a/b/items/item-0000000000', (session) => enqueue(session, '/a/b', '')],
    ['Queue.put', '/a/b/items/item-0000000000', (session) => new Queue(session, '/a/b').put('')],
    ['claim', '/a/b/c', (session) => claim(session, '/a/b/c', { keepMs: 3_600_000 })],
    ['Group.join', '/a/b/c', (session) => new Group(session, '/a/b').join(session, 'c')],
  ])('no later write, read or delete overtakes %s with missing parents', (_, path, write) =>
    run(async (session) => {
      const [, done, stat] = await Promise.all([
        write(session),
        session.create('/done'),
        session.exists('/a/b'),
        session.delete(path),
      ]);
      expect(stat!.czxid).toBeLessThan(done.zxid);
    }),
  );

  it('the items of a new queue keep their order', () =>
    run(async (_, client, scene) => {
      const items = Array.from({ length: 8 }, (_, at) => String(at));
      const puts: Promise<void>[] = [];
      for (const item of items) {
        puts.push(enqueue(client, '/a/b', item));
        await scene.sleep(0.7);
      }
      await Promise.all(puts);
      const stored: string[] = [];
      for await (const { data } of client.children('/a/b/items', { withData: true }))
        stored.push(Buffer.from(data!).toString());
      expect(stored).toEqual(items);
    }));

  it.each(SYNCHRONOUS)('no later call overtakes a write of node() with %s', (_, codec) =>
    run(async (_session, client) => {
      const node = client.node('/node', codec);
      for (const method of ['create', 'set', 'put'] as const)
        expect((await Promise.all([node[method](method), node.get()]))[1].value).toBe(method);
      await Promise.all([node.set('typed'), client.set('/node', 'plain')]);
      expect((await client.get('/node')).text()).toBe('plain');

      const [{ zxid }, , done] = await Promise.all([node.set(''), enqueue(client, '/q', ''), client.create('/done')]);
      const item = await czxidOf(client, '/q/items/item-0000000000');
      expect([zxid < item, item < done.zxid]).toEqual([true, true]);
    }),
  );

  it.each([textCodec, ASYNCHRONOUS])("a session's release waits for its client's write of node(): %#", (codec) =>
    run(async (session, client) => {
      const held = await new Lock(session, '/lock').acquire();
      const [{ zxid }] = await Promise.all([client.node('/node', codec).put('value'), held.release()]);
      expect(zxid).toBeLessThan((await client.exists('/lock'))!.pzxid);
    }),
  );
});

it('a write of node() validates once, and rejects if its codec fails', () =>
  inVirtualTime(async (scene) => {
    const client = await scene.client();
    const fail = (): never => {
      throw new Error('no');
    };
    const failLater = () => Promise.resolve().then(fail);
    const issues = { issues: [{ message: 'no' }] } as never;
    const codecs = [fail, failLater, () => issues, () => Promise.resolve(issues)].map(schemaOf);
    for (const codec of [...codecs, { ...textCodec, encode: fail }])
      await expect(client.node('/node', codec).put('')).rejects.toMatchObject({ code: 'INVALID_VALUE', path: '/node' });
    expect(await client.exists('/node')).toBeUndefined();

    const seen: unknown[] = [];
    const validate = (value: unknown) => (seen.push(value), { value: '' });
    await client.node('/node', schemaOf(validate)).put('a');
    await client
      .node(
        '/node',
        schemaOf((value) => Promise.resolve(validate(value))),
      )
      .put('b');
    expect(seen).toEqual(['a', 'b']);
  }));

describe('the missing parents of an item', () => {
  it('are implicit containers', () =>
    inVirtualTime(async (scene) => {
      const client = await scene.client();
      await enqueue(client, '/a/b/c', '');
      await client.set('/a', 'mine');
      await client.delete('/a/b/c/items/item-0000000000');
      await scene.sleep(45_000 / ROUND_TRIP_MS);
      expect(await client.exists('/a')).toMatchObject({ numChildren: 0 });
    }));

  it('do not include the chroot', () =>
    inVirtualTime(async (scene) => {
      const client = await scene.client();
      const inner = scene.newClient({ chroot: '/a/b' });
      await client.create('/a');
      await expect(enqueue(inner, '/q', '')).rejects.toThrow('There is no znode /a/b, the root of this client');
      await expect(claim(inner, '/c', { keepMs: 1_000 })).rejects.toThrow('There is no znode /a/b, the root');
      await client.create('/a/b');
      await enqueue(inner, '/q', '');
      expect(await czxidOf(inner, '/q')).toBe(await czxidOf(client, '/a/b/q/items/item-0000000000'));
    }));

  it.each([
    [64, true],
    [65, false],
  ])('are created for a path of %i components with the chroot (in one write: %s)', (depth, isOneWrite) =>
    inVirtualTime(async (scene) => {
      const chroot = '/a'.repeat(depth - 3);
      await (await scene.client()).put(chroot, '');
      const inner = scene.newClient({ chroot });
      await enqueue(inner, '/q', '');
      expect((await czxidOf(inner, '/q')) === (await czxidOf(inner, '/q/items/item-0000000000'))).toBe(isOneWrite);
    }),
  );

  it('count towards a quota, and are not created if it has no space for the item', () =>
    inVirtualTime(async (scene) => {
      const client = await scene.client();
      await client.create('/a');
      await client.setQuota('/a', { countHard: 3 });
      await expect(enqueue(client, '/a/q', '')).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED', outcome: 'rejected' });
      expect(await client.exists('/a')).toMatchObject({ numChildren: 0 });
      await client.setQuota('/a', { countHard: 4 });
      await enqueue(client, '/a/q', '');
    }));
});
