import assert from 'node:assert/strict';
import {
  createClient,
  jsonCodec,
  textCodec,
  type ChangeEvent,
  type Client,
  type ClientLogFields,
  type StandardSchema,
  type WatchEvent,
  type WatchStep,
} from '@zkl/client-sdk';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, expectTypeOf, it } from 'vitest';
import { IDLE_DELAYS } from '../../../packages/client-sdk/src/engine/cluster/server-connection.ts';
import { Cluster } from '../../support/cluster.ts';
import { freePort } from '../../support/ports.ts';
import { NEVER_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

/** Returns the data of a watch event as text. */
function textOf(event: WatchEvent): string {
  return new TextDecoder().decode((event.type === 'reset' ? undefined : event.data) ?? new Uint8Array(0));
}

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3);
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a watch', () => {
  it('a watch delivers each change once and in order, with the requested fields', async () => {
    await client.create('/w', '0');
    const watch = client.watch('/w', { scope: 'subtree', data: true, previousData: true, stat: true });
    const from = await watch.ready();
    expect(from).toBeGreaterThan(0n);
    await client.create('/w/a', 'x');
    const { zxid } = await client.transaction().set('/w/a', 'y').create('/w/b').delete('/w/b').commit();
    await client.delete('/w/a');
    const steps: WatchStep[] = [];
    for await (const step of watch.steps()) {
      if (step.kind === 'events') steps.push(step);
      if (steps.length === 3) break;
    }
    const text = (data: Uint8Array | null | undefined) => data && new TextDecoder().decode(data);
    const events = steps.map((step) =>
      step.kind === 'events' ? step.events.map((e) => [e.type, e.path, text(e.data), text(e.previousData)]) : [],
    );
    expect(events).toEqual([
      [['created', '/w/a', 'x', undefined]],
      [
        ['set', '/w/a', 'y', 'x'],
        ['created', '/w/b', null, undefined],
        ['deleted', '/w/b', undefined, null],
      ],
      [['deleted', '/w/a', undefined, 'y']],
    ]);
    expect(steps[1]?.zxid).toBe(zxid);
    expect(watch.zxid).toBe(steps[2]?.zxid);
  });

  it('an event has text(), and is still plain data', async () => {
    await client.create('/text', 'grüß');
    await using watch = client.watch('/text', { data: true, snapshot: true });
    const events = watch[Symbol.asyncIterator]();
    const next = async () => (await events.next()).value as WatchEvent;
    const reset = await next();
    expect(reset.type === 'reset' && reset.nodes.map(({ text }) => text())).toEqual(['grüß']);
    const { zxid } = await client.set('/text', 'a');
    const event = (await next()) as ChangeEvent;
    const plain = { type: 'set', path: '/text', zxid, data: Uint8Array.of(97) };
    expect(event.text()).toBe('a');
    for (const each of [event, { ...event }, structuredClone(event)]) assert.deepStrictEqual(each, plain);
    expect({ ...Object.assign(event, { text: 'own' }) }).toEqual({ ...plain, text: 'own' });
    await client.set('/text', null);
    await client.delete('/text');
    expect([await next(), await next()].map((each) => (each as ChangeEvent).text())).toEqual(['', '']);
  });

  it('text() throws without the option data, and await using stops the watch', async () => {
    let events: AsyncIterator<WatchEvent>;
    {
      await using watch = client.watch('/no-text');
      await watch.ready();
      events = watch[Symbol.asyncIterator]();
      await client.create('/no-text', 'a');
      expect(((await events.next()).value as ChangeEvent).text).toThrow('{ data: true }');
    }
    expect((await events.next()).done).toBe(true);
  });

  it('a watch resumes from a zxid, even an old one that another client obtained', async () => {
    const { zxid } = await client.create('/from');
    for (let i = 0; i < 10; i += 1) await client.set('/from', String(i));
    await using other = createClient({ endpoints: cluster.endpoints });
    const seen: string[] = [];
    for await (const event of other.watch('/from', { from: zxid, data: true })) {
      if (event.type === 'set') seen.push(new TextDecoder().decode(event.data ?? new Uint8Array(0)));
      if (seen.length === 10) break;
    }
    expect(seen).toEqual(Array.from({ length: 10 }, (_, i) => String(i)));
  });

  it('a watch delivers only the requested event types and scope', async () => {
    await client.create('/scope');
    const watch = client.watch('/scope', { scope: 'children', types: ['created'] });
    await watch.ready();
    await client.set('/scope', 'x');
    await client.create('/scope/a');
    await client.create('/scope/a/deep');
    await client.create('/scope/b');
    const paths: string[] = [];
    for await (const event of watch) {
      expect(event.type).toBe('created');
      if (event.type !== 'reset') paths.push(event.path);
      if (paths.length === 2) break;
    }
    expect(paths).toEqual(['/scope/a', '/scope/b']);
  });

  it('a watch event arrives before the response to the write that caused it', async () => {
    await client.create('/order', '0');
    const watch = client.watch('/order');
    await watch.ready();
    const log: string[] = [];
    const reading = (async () => {
      let count = 0;
      for await (const event of watch) {
        log.push(`event ${event.zxid}`);
        if ((count += 1) === 20) break;
      }
    })();
    for (let i = 0; i < 20; i += 1) log.push(`reply ${(await client.set('/order', String(i))).zxid}`);
    await reading;
    for (const line of log.filter((each) => each.startsWith('reply'))) {
      expect(log.indexOf(line.replace('reply', 'event'))).toBeLessThan(log.indexOf(line));
    }
  });

  it('a watch that resumes is current as soon as it has caught up', async () => {
    const { zxid } = await client.create('/resumed');
    await client.set('/resumed', 'missed');
    const watch = client.watch('/resumed', { from: zxid });
    await watch.ready();
    // A reply follows the events of all earlier changes.
    await client.exists('/resumed');
    expect(watch.isCurrent).toBe(true);
    watch.close();
  });

  it('a write that is never answered does not block the reads of a client with an idle watch', async () => {
    await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
    await using watcher = createClient({ endpoints: [proxy.address], discover: false, attemptTimeoutMs: NEVER_MS });
    await watcher.watch('/idle').ready();
    proxy.onBytes = (bytes) => (bytes.includes('/unanswered') ? Buffer.alloc(0) : bytes);
    expect((await failure(watcher.create('/unanswered', '', { timeoutMs: 100 }))).code).toBe('TIMEOUT');
    expect((await watcher.get('/')).stat).toBeDefined();
  });

  it(
    'a client that only watches detects a silently dead connection and reconnects',
    { tags: 'slow' },
    async ({ onTestFinished }) => {
      const defaults = { ...IDLE_DELAYS };
      onTestFinished(() => void Object.assign(IDLE_DELAYS, defaults));
      Object.assign(IDLE_DELAYS, { quietMs: 200, patienceMs: 1_000 });
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      await using listener = createClient({ endpoints: [proxy.address], discover: false });
      await client.create('/silent');
      // Do a linearizable read first. Otherwise a lagging server would report the creation of the
      // znode to the watch.
      await listener.get('/silent');
      const told: string[] = [];
      const watch = listener.watch('/silent', { data: true });
      const over = watch.forEach((event) => void told.push(textOf(event)));
      await watch.ready();
      proxy.fallSilent();
      await client.set('/silent', 'heard');

      await until(() => told.length > 0);
      expect(told).toEqual(['heard']);
      await listener.close();
      expect((await failure(over)).code).toBe('CLIENT_CLOSED');
    },
  );

  it(
    "a watch's ready() times out if no server is reachable, but a watch that is being consumed keeps retrying",
    { tags: 'slow' },
    async () => {
      const address = `127.0.0.1:${await freePort()}`;
      await using alone = createClient({ endpoints: [address], discover: false, timeoutMs: 300 });
      const late = alone.watch('/nobody');
      const error = await failure(late.ready());
      expect(error).toMatchObject({ code: 'CONNECTION_LOSS', outcome: 'rejected', path: '/nobody' });
      expect(error.message).toContain(address);
      await expect(late.forEach(() => undefined)).rejects.toBe(error);
      const patient = alone.watch('/nobody');
      const events = patient[Symbol.asyncIterator]();
      const next = events.next();
      expect((await failure(patient.ready({ timeoutMs: 100 }))).code).toBe('CONNECTION_LOSS');
      expect((await failure(alone.mirror('/nobody'))).code).toBe('CONNECTION_LOSS');
      await alone.close();
      expect(await next).toEqual({ value: undefined, done: true });
    },
  );

  it('a slow watch consumer with a small buffer loses no events', { tags: 'slow' }, async () => {
    await client.create('/slow', '0');
    const watch = client.watch('/slow', { bufferMax: 8, data: true });
    await watch.ready();
    await Promise.all(Array.from({ length: 500 }, (_, i) => client.set('/slow', String(i))));
    const seen: number[] = [];
    for await (const event of watch) {
      if (event.type === 'set') seen.push(Number(new TextDecoder().decode(event.data ?? new Uint8Array(0))));
      if (seen.length === 500) break;
    }
    expect(seen).toEqual(Array.from({ length: 500 }, (_, i) => i));
  });

  it(
    "a watch delivers a burst that exceeds the server's per-client buffer, and the events after it",
    { tags: 'slow' },
    async () => {
      await client.create('/burst');
      const watch = client.watch('/burst', { scope: 'subtree', data: true });
      const from = await watch.ready();
      const told: string[] = [];
      const over = watch.forEach((event) => {
        if (event.type !== 'reset') told.push(event.path);
        if (told.at(-1) === '/burst/last') throw new Error('all is told');
      });
      const paths = Array.from({ length: 500 }, (_, i) => `/burst/${i}`);
      const created = await Promise.all(
        paths.map((path) => client.create(path, 'x'.repeat(path.endsWith('7') ? 20_000 : 4_096))),
      );
      await client.create('/burst/last');
      await expect(over).rejects.toThrow('all is told');
      const inOrder = created.toSorted((a, b) => Number(a.zxid - b.zxid)).map(({ path }) => path);
      expect(told).toEqual([...inOrder, '/burst/last']);
      // A watch that resumes from before the burst receives the same events.
      const again: string[] = [];
      for await (const event of client.watch('/burst', { scope: 'subtree', data: true, from })) {
        if (event.type !== 'reset') again.push(event.path);
        if (again.at(-1) === '/burst/last') break;
      }
      expect(again).toEqual(told);
    },
  );

  it('closing a client or session ends its watch loops without an error, and later watches fail', async () => {
    const own = createClient({ endpoints: cluster.endpoints });
    const session = await own.session();
    for (const calls of [session, own]) {
      const watches = [calls.watch('/quiet'), calls.watch('/quiet'), calls.watch('/quiet')] as const;
      const [looped, stepped, called] = watches;
      const mirror = await calls.mirror('/');
      const loops = [
        (async () => {
          for await (const _ of looped);
        })(),
        (async () => {
          for await (const _ of stepped.steps());
        })(),
        (async () => {
          for await (const _ of calls.node('/quiet', textCodec).watch());
        })(),
      ];
      const calling = called.forEach(() => undefined);
      await Promise.all(watches.map((watch) => watch.ready()));
      await calls.close();
      await Promise.all(loops);
      const code = calls === own ? 'CLIENT_CLOSED' : 'SESSION_EXPIRED';
      expect(await failure(calling)).toMatchObject({ code });
      expect(mirror.signal.reason).toMatchObject({ code });
      const late = async () => {
        for await (const _ of calls.watch('/quiet'));
      };
      expect(await failure(late())).toMatchObject({ code });
    }
  });

  it('a watch starts with a snapshot on request, and ends when it is aborted', async () => {
    await client.create('/snap');
    await client.create('/snap/a', 'x');
    const controller = new AbortController();
    const watch = client.watch('/snap', { scope: 'subtree', snapshot: true, data: true, signal: controller.signal });
    const reading = (async () => {
      for await (const event of watch) {
        expect(event).toMatchObject({ type: 'reset', reason: 'requested' });
        if (event.type === 'reset') expect(event.nodes.map(({ path }) => path).sort()).toEqual(['/snap', '/snap/a']);
        controller.abort();
      }
    })();
    await reading;
    expect(() => client.watch('/snap', { scope: 'all' as never })).toThrow('Invalid scope: "all"');
  });
});

describe('a mirror with a schema', () => {
  const numbers = (onValidate: (value: unknown) => unknown): StandardSchema<number> => ({
    '~standard': {
      version: 1,
      vendor: 'test',
      async validate(value) {
        await onValidate(value);
        return typeof value === 'number' ? { value } : { issues: [{ message: 'not a number' }] };
      },
    },
  });

  it('validates only what changed, keeps the last valid value, and reports invalid data', async () => {
    const logged: ClientLogFields[] = [];
    const logger = { info: () => undefined, warn: (fields: ClientLogFields) => void logged.push(fields) };
    await using own = createClient({ endpoints: cluster.endpoints.join(), logger });
    await own.put('/sizes/a', '1');
    await own.put('/sizes/b', '"one"');
    const validated: unknown[] = [];
    await using mirror = await own.mirror('/sizes', { schema: numbers((value) => validated.push(value)) });
    const show = (path: string) => [mirror.get(path)!.value, mirror.get(path)!.error?.code];
    const after = async (write: Promise<{ zxid: bigint }>) =>
      mirror.reached((await write).zxid).then(() => show('/sizes/a'));
    expectTypeOf(mirror.get('/sizes/a')!.value).toEqualTypeOf<number | undefined>();
    expect(['/sizes', '/sizes/a', '/sizes/b'].map(show)).toEqual([
      [undefined, undefined],
      [1, undefined],
      [undefined, 'INVALID_VALUE'],
    ]);
    validated.length = 0;
    expect(await after(own.set('/sizes/a', '2'))).toEqual([2, undefined]);
    expect(validated).toEqual([2]);
    expect(await after(own.set('/sizes/a', ''))).toEqual([2, 'INVALID_VALUE']);
    const replace = own.transaction().delete('/sizes/a').create('/sizes/a', 'true');
    expect(await after(replace.commit())).toEqual([undefined, 'INVALID_VALUE']);
    expect(await after(own.set('/sizes/a', '3'))).toEqual([3, undefined]);
    const reported = logged.filter(({ event }) => event === 'invalid_data');
    expect(reported.map(({ path }) => path)).toEqual(['/sizes/b', '/sizes/a', '/sizes/a']);
  });

  it('shows no part of a transaction while the schema waits, and closes meanwhile', async () => {
    await client.put('/waits/a', '1');
    const asked = Promise.withResolvers<void>();
    const schema = numbers((value) => value === 3 && new Promise(() => asked.resolve()));
    const mirror = await client.mirror('/waits', { schema });
    await client.transaction().set('/waits/a', '2').create('/waits/b', '3').commit();
    await asked.promise;
    await mirror.close();
    expect([mirror.get('/waits/a')?.value, mirror.size]).toEqual([1, 2]);
    expect(mirror.signal.reason).toMatchObject({ code: 'ABORTED' });
  });

  it('takes a codec, and refuses anything else', async () => {
    await client.put('/codec', 'a');
    await using mirror = await client.mirror('/codec', { schema: textCodec });
    expect(mirror.get('/codec')?.value).toBe('a');
    await expect(client.mirror('/codec', { schema: {} as never })).rejects.toThrow('Invalid codec');
  });
});

describe('a mirror', () => {
  it('a mirror loads a subtree whose snapshot arrives in many chunks', { tags: 'slow' }, async () => {
    await client.create('/large');
    await Promise.all(Array.from({ length: 3_000 }, (_, i) => client.create(`/large/${i}`, 'x'.repeat(500))));
    await using mirror = await client.mirror('/large');
    expect(mirror.size).toBe(3_001);
  });

  it('a mirror holds the state at its zxid, and never shows part of a transaction', async () => {
    await client.create('/m', '0');
    await client.create('/m/a', '0');
    await using mirror = await client.mirror('/m');
    expect(mirror.size).toBe(2);
    let torn = 0;
    mirror.onChange(() => {
      if (mirror.get('/m')?.text() !== mirror.get('/m/a')?.text()) torn += 1;
    });
    for (let i = 1; i <= 20; i += 1) {
      const { zxid } = await client.transaction().set('/m', String(i)).set('/m/a', String(i)).commit();
      await mirror.reached(zxid);
      expect(mirror.get('/m/a')?.text()).toBe(String(i));
      expect(mirror.zxid).toBeGreaterThanOrEqual(zxid);
    }
    expect(torn).toBe(0);
    await client.create('/m/b');
    const { zxid } = await client.delete('/m/a');
    await mirror.reached(zxid);
    expect(mirror.children('/m')).toEqual(['b']);
  });
});

describe('a typed node', () => {
  it('a typed node reads, writes and watches values', async () => {
    const node = client.node('/typed', jsonCodec<{ n: number }>());
    await node.create({ n: 1 });
    expect((await node.get()).value).toEqual({ n: 1 });
    await node.set({ n: 2 }, { version: 0 });
    const values: (number | undefined)[] = [];
    const watching = (async () => {
      for await (const { value } of node.watch()) {
        values.push(value?.n);
        if (value?.n === 3) break;
      }
    })();
    await until(() => values.length === 1);
    await node.update(({ n }) => ({ n: n + 1 }));
    await watching;
    expect(values).toEqual([2, 3]);
  });

  it('concurrent updates of a typed node are never lost', async () => {
    const node = client.node('/count', textCodec);
    const add = () => node.update((value) => String(Number(value ?? '0') + 1), { create: true });
    await Promise.all(Array.from({ length: 20 }, add));
    expect((await node.get()).value).toBe('20');
  });

  it('a typed node rejects values that fail its schema', async () => {
    const schema: StandardSchema<{ port: number }> = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: (value) => {
          const isPort = typeof (value as { port?: unknown } | null)?.port === 'number';
          return isPort ? { value: value as { port: number } } : { issues: [{ message: 'port is no number' }] };
        },
      },
    };
    const node = client.node('/schema', schema);
    await node.create({ port: 1 });
    expect(await failure(node.set({ port: 'x' } as never))).toMatchObject({ code: 'INVALID_VALUE', path: '/schema' });
    await client.set('/schema', '{}');
    expect((await failure(node.get())).message).toContain('port is no number');
  });
});
