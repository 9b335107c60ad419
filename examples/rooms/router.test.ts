import { lockHolder, type Client } from '@zkl/client-sdk';
import { startTestCluster } from '@zkl/testing';
import { afterAll, expect, test } from 'vitest';
import type { Message } from './protocol.ts';
import { Room } from './room.ts';
import { createRouter, untilMoved } from './router.ts';

const cluster = await startTestCluster({ servers: 1 });
afterAll(() => cluster.close());
const observer = cluster.client();

const NEVER_MS = 600_000;
const message = (id: string): Message => ({ id, text: id });
const ownerOf = async (key: string): Promise<string | undefined> =>
  (await lockHolder(observer, `/owners/key-${key}`))?.data;

interface Hooks {
  readonly idleMs?: number;
  readonly drainTimeoutMs?: number;
  readonly load?: () => Promise<Message[]>;
  readonly save?: (messages: Message[]) => Promise<void>;
  /** Runs after the room has stopped, and before its lock is released. */
  readonly onStop?: () => Promise<void>;
}

function startInstance(address: string, hooks: Hooks = {}) {
  const { idleMs = NEVER_MS, save = () => Promise.resolve() } = hooks;
  const { drainTimeoutMs = NEVER_MS } = hooks;
  const client: Client = cluster.client({ drainTimeoutMs, logger: false });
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
  const closing = a.route.close();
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

/** Ends a lock without its holder's consent, as the expiry of a session does. */
async function takeAway(key: string): Promise<void> {
  await observer.deleteRecursive(`/owners/key-${key}`);
}

test.each(['load', 'save'])(
  'a key whose %s hangs is routed to its next owner',
  async (step) => {
    const [key, started, ended] = [`hung-${step}`, gate(), gate()];
    const hang = () => (started.open(), ended.opened.then(() => []));
    const a = startInstance('a', { [step]: hang });
    const posting = a.open(key).then((room) => room.post(message('1')));
    const outcome = posting.catch(String);
    await started.opened;
    await takeAway(key);
    await startInstance('b').open(key);
    await expect.poll(() => a.route(key, false)).toBe('b');
    if (step === 'load') expect(await outcome).toContain('owner is changing');
    ended.open();
  },
);

test('a host that ends late leaves the route of its successor alone', async () => {
  const [stopped, ended] = [gate(), gate()];
  const onStop = () => (stopped.open(), ended.opened);
  const a = startInstance('a', { onStop });
  await a.open('again');
  await takeAway('again');
  await stopped.opened;
  const room = await a.open('again');
  ended.open();
  await room.post(message('1'));
  await a.open('again-later');
  expect(await a.route('again', true)).toBe(room);
});

test('close rejects if a save outlasts drainTimeoutMs', async () => {
  const saved = gate();
  const a = startInstance('a', {
    drainTimeoutMs: 50,
    save: () => saved.opened,
  });
  const posting = (await a.open('late')).post(message('1'));
  await expect(a.route.close()).rejects.toThrow('keys not saved: 1');
  saved.open();
  await posting;
});

test('close rejects if a last save fails, but not for an earlier failure or a load', async () => {
  const fail = () => Promise.reject(new Error('no database'));
  const a = startInstance('a', { onStop: fail });
  await a.open('last');
  await expect(a.route.close()).rejects.toThrow('keys not saved: 1');

  const b = startInstance('b', { idleMs: 1, onStop: fail });
  await b.open('earlier');
  await expect.poll(() => ownerOf('earlier')).toBeUndefined();
  await b.route.close();

  const [started, closing] = [gate(), gate()];
  const load = () => (started.open(), closing.opened.then(fail));
  const c = startInstance('c', { load });
  const opening = c.open('loading').catch(String);
  await started.opened;
  const closed = c.route.close();
  closing.open();
  await Promise.all([closed, opening]);
});

test('untilMoved waits while the owner stays, and notices an earlier move', async () => {
  const stop = new AbortController();
  const follow = (key: string, address: string) =>
    untilMoved(observer, key, address, stop.signal);
  const a = startInstance('a');
  await a.open('a/moves');
  let hasMoved = false;
  const moved = follow('a/moves', 'a').then(() => (hasMoved = true));
  await follow('a/moves', 'former');
  await follow('never-owned', 'a');
  expect(hasMoved).toBe(false);
  await a.route.close();
  await moved;

  await startInstance('b').open('stays');
  const following = follow('stays', 'b');
  stop.abort();
  await Promise.allSettled([following]);
});

test('a room limits the senders that wait for a save', async () => {
  const saved = gate();
  const a = startInstance('a', { save: () => saved.opened });
  const room = await a.open('crowd');
  const posts = Array.from({ length: 1_000 }, () => room.post(message('1')));
  await expect(room.post(message('2'))).rejects.toThrow('too many messages');
  saved.open();
  await Promise.all(posts);
  expect(await room.post(message('2'))).toBe(2);
});
