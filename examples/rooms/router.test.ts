import { lockHolder, type Client } from '@zkl/client-sdk';
import { startTestCluster } from '@zkl/testing';
import { afterAll, expect, test } from 'vitest';
import type { Message } from './protocol.js';
import { Room } from './room.js';
import { createRouter } from './router.js';

const cluster = await startTestCluster({ servers: 1 });
afterAll(() => cluster.close());
const observer = cluster.client();

const NEVER_MS = 600_000;
const message = (id: string): Message => ({ id, text: id });
const ownerOf = async (key: string): Promise<string | undefined> =>
  (await lockHolder(observer, `/owners/key-${key}`))?.data;

interface Hooks {
  readonly idleMs?: number;
  readonly load?: () => Promise<Message[]>;
  readonly save?: (messages: Message[]) => Promise<void>;
  /** Runs after the room has stopped, and before its lock is released. */
  readonly onStop?: () => Promise<void>;
}

function startInstance(address: string, hooks: Hooks = {}) {
  const { idleMs = NEVER_MS, save = () => Promise.resolve() } = hooks;
  const client: Client = cluster.client({ drainTimeoutMs: NEVER_MS });
  const claims: string[] = [];
  const route = createRouter<Room>(
    client,
    address,
    async (key, held, serve) => {
      claims.push(key);
      const room = new Room(held, (await hooks.load?.()) ?? []);
      serve(room);
      await room.run(save, idleMs);
      await hooks.onStop?.();
    },
  );
  const open = async (key: string) => (await route(key, false)) as Room;
  return { client, claims, route, open };
}

function gate(): { open: () => void; opened: Promise<void> } {
  let open!: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { open, opened };
}

test('many requests for a new key find one owner, and leave no waiter', async () => {
  const instances = ['a', 'b', 'c'].map((name) => startInstance(name));
  const found = await Promise.all(
    instances.flatMap(({ route }) =>
      Array.from({ length: 50 }, () => route('new', false)),
    ),
  );
  expect(new Set(found)).toEqual(
    new Set([expect.any(Room), await ownerOf('new')]),
  );
  expect(instances.flatMap(({ claims }) => claims)).toEqual(['new']);
  expect(await observer.exists('/owners/key-new')).toMatchObject({
    numChildren: 1,
  });
});

test('a forwarded request neither claims a key nor is forwarded again', async () => {
  const [a, b] = [startInstance('a'), startInstance('b')];
  await expect(b.route('sent', true)).rejects.toThrow('the owner is changing');
  expect(await a.open('sent')).toBe(await a.route('sent', true));
  const [direct, forwarded] = [b.route('sent', false), b.route('sent', true)];
  await expect(forwarded).rejects.toThrow('the owner is changing');
  expect([await direct, b.claims]).toEqual(['a', []]);
});

test('an instance that restarts on its address refuses the keys of its old session', async () => {
  const [old, restarted] = [startInstance('a'), startInstance('a')];
  await old.open('restart');
  expect(await restarted.route('restart', false)).toBe('a');
  await expect(restarted.route('restart', true)).rejects.toThrow(
    'the owner is changing',
  );
  await old.client.close();
  expect(await restarted.open('restart')).toBeInstanceOf(Room);
});

test('any well-formed key of up to 1,000 characters can be owned', async () => {
  const keys = ['a/b', '..', '', '語'.repeat(1_000)];
  const a = startInstance('a');
  for (const key of keys) {
    await a.open(key);
    expect(await ownerOf(encodeURIComponent(key))).toBe('a');
  }
  expect(a.claims).toEqual(keys);
});

test('an idle room refuses messages until it is released, and is then claimed again', async () => {
  const [stopped, released] = [gate(), gate()];
  const onStop = () => (stopped.open(), released.opened);
  const a = startInstance('a', { idleMs: 1, onStop });
  const room = await a.open('idle');
  await stopped.opened;
  await expect((await a.open('idle')).post(message('1'))).rejects.toThrow(
    'giving the room up',
  );
  released.open();
  await expect
    .poll(async () => (await a.open('idle')).token)
    .toBeGreaterThan(room.token);
});

test('a closing instance owns a room until it has saved what it accepted', async () => {
  const saved = gate();
  const a = startInstance('a', { save: () => saved.opened });
  const room = await a.open('deploy');
  const posts = ['1', '2', '1'].map((id) => room.post(message(id)));
  const closing = a.client.close();
  await expect(room.post(message('3'))).rejects.toThrow('giving the room up');
  expect(await startInstance('b').route('deploy', false)).toBe('a');
  saved.open();
  expect(await Promise.all(posts)).toEqual([1, 2, 1]);
  await closing;
  expect(await ownerOf('deploy')).toBeUndefined();
});

test.each(['load', 'save'])(
  'a failed %s fails the request, and frees the room',
  async (step) => {
    const a = startInstance('a', {
      [step]: () => Promise.reject(new Error('no database')),
    });
    const posting = a.open(step).then((room) => room.post(message('1')));
    await expect(posting).rejects.toThrow('no database');
    await expect.poll(() => ownerOf(step)).toBeUndefined();
  },
);
