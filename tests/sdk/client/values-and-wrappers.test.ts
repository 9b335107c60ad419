import { runInNewContext } from 'node:vm';
import { createClient, jsonCodec, liveValue, Lock, ServiceDirectory, withLock } from '@zkl/client-sdk';
import { afterAll, expect, it } from 'vitest';
import { z } from 'zod';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { baseUrl } = await startServer(cleanup);
const client = cleanup.use(createClient({ endpoints: [baseUrl] }));

it.for<[string, unknown]>([
  ['a promise', Promise.resolve(1)],
  ['a set', new Set([1])],
  ['a map', new Map([[1, 2]])],
  ['a set of another realm', runInNewContext('new Set([1])')],
  ['headers', new Headers({ a: 'b' })],
])('no write of JSON stores %s as {}', async ([, lost]) => {
  const value = { users: [{ roles: lost }] };
  await client.put('/value', '{"kept":1}');
  const node = client.node('/value', jsonCodec());
  await using live = await liveValue(client, '/value', { schema: z.unknown(), default: {} });
  const writes: (() => unknown)[] = [
    () => node.create(value),
    () => node.put(value),
    () => node.set(value),
    () => node.update(() => value),
    () => live.update(() => value),
    () => new ServiceDirectory(client, '/services').announce('api', '1', value),
  ];
  for (const write of writes)
    await expect(Promise.resolve().then(write)).rejects.toThrow(/^INVALID_VALUE.*users\.0\.roles has no JSON/);
  await expect(node.put(lost)).rejects.toThrow('The value has no JSON');
  expect((await client.get('/value')).text()).toBe('{"kept":1}');
});

const Ids = z.object({ ids: z.array(z.number()) });
const Indexed = Ids.transform(({ ids }) => ({ ids, index: new Set(ids) }));
const renamed = (field: z.ZodType) => z.object({ index: field }).transform(({ index }) => ({ other: index }));

it.for<[string, z.ZodType, object]>([
  ['strips', Ids, { ids: [1], cache: new Map([[1, 2]]) }],
  ['strips with its parent', Ids, { ids: [1], local: { cache: new Set([1]) } }],
  ['derives', Indexed, { ids: [1], index: new Set([1]) }],
  ['derives from a longer list', Indexed, { ids: [1, 2], index: new Set([1]) }],
  ['derives below a key with a dot', z.record(z.string(), Indexed), { 'a.b': { ids: [1], index: new Set([1]) } }],
])('a collection that the schema %s is accepted', async ([name, schema, value]) => {
  const node = client.node('/derived', schema);
  await node.put(value);
  expect((await node.get()).value).toEqual(schema.parse(value));
  await using _ = new ServiceDirectory(client, '/services', schema).announce('api', name, value);
  await expect.poll(async () => (await client.get(`/services/api/${name}`)).text()).toBe(JSON.stringify(value));
});

it.for<[string, z.ZodType]>([
  ['keeps', z.unknown()],
  ['requires', z.object({ index: z.set(z.number()) })],
  ['derives with other elements', Indexed],
  ['renames', renamed(z.unknown())],
  ['renames as an object', renamed(z.object({}))],
])('a collection that the schema %s is refused', async ([, schema]) => {
  const value = { ids: [1], index: new Set([2]) };
  await expect(client.node('/lost', schema).put(value)).rejects.toThrow('index has no JSON');
  expect(() => new ServiceDirectory(client, '/lost', schema).announce('api', '1', value)).toThrow('index has no JSON');
  expect(await client.exists('/lost')).toBeUndefined();
});

it('put stores all other values as JSON.stringify does', async () => {
  class Point {
    x = 1;
  }
  const tags = Object.assign(new Set(['a']), { toJSON: () => ['a'] });
  const value = [new Date(0), new Point(), tags, {}, [], NaN, Buffer.from('a'), { gone: undefined }];
  await client.node('/other', jsonCodec()).put(value);
  expect((await client.get('/other')).text()).toBe(JSON.stringify(value));
});

it('all methods of a client can be bound', async () => {
  await using bound = createClient({ endpoints: [baseUrl] });
  for (let at = Reflect.getPrototypeOf(bound); at !== null; at = Reflect.getPrototypeOf(at)) {
    for (const name of Object.getOwnPropertyNames(at)) {
      const member: unknown = Reflect.get(bound, name);
      if (typeof member === 'function') Reflect.set(bound, name, member.bind(bound));
    }
  }
  expect(await withLock(bound, '/bound', () => bound.exists.call(undefined, '/bound'))).toBeDefined();
});

it('an argument and a handle work behind a proxy', async () => {
  const check = (held: { signal: AbortSignal; token: bigint }): void => {
    const proxy = new Proxy(held, {});
    expect(proxy.signal).toBe(held.signal);
    expect(JSON.stringify(proxy)).toBe(`{"token":"${held.token}"}`);
  };
  await withLock(client, '/proxied', check);
  await using session = await client.session();
  check(await new Lock(session, '/proxied').acquire());
});

it.each(['redis', 'zkl', 'zkls', 'zkl+srv', 'https'])('the error for a %s address omits its password', (scheme) => {
  const address = `${scheme}://user:secret@127.0.0.1:1`;
  for (const input of [address, { endpoints: [address] }])
    expect(() => createClient(input)).toThrow(/^BAD_ARGUMENTS(?!.*secret).*@127\.0\.0\.1:1/);
});
