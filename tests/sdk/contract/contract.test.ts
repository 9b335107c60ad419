import {
  acquireLease,
  jsonCodec,
  leaderTerms,
  liveValue,
  onlyOne,
  runOnce,
  schedule,
  Schedules,
  withLock,
  withPartitions,
  type Client,
  type Session,
} from '@zkl/client-sdk';
import { Queue } from '@zkl/client-sdk/recipes/queue';
import { sample } from '@zkl/dev-tools/sample';
import { zklCoordinator } from '@zkl/node-cron';
import { Redlock } from '@zkl/redlock';
import { createServer } from '@zkl/server';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { internalsOf } from '../../../packages/client-sdk/src/recipes/internal/internals-of.ts';
import { temporaryDirectory } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { eventually, NEVER_MS, until } from '../../support/until.ts';
import { DATA_RULES } from './data-rules.ts';
import { Fixture, hasStreams, TRANSPORTS } from './fixture.ts';
import { heldPaths, INTERRUPTED, nothing, outcomeOf, RULES, startBlocked, type Run } from './rules.ts';
import { DATA_TABLE, leading, locked, once, partitioned, RARELY, TABLE } from './table.ts';
import { SIGNAL_RULES } from './work-rules.ts';
import { WORK_TABLE } from './work-table.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
afterEach(async () => {
  vi.restoreAllMocks();
  await fixture[Symbol.asyncDispose]();
});

/** These rows call the recipe of another row. */
const ADAPTERS = /^(?:nestjs|schedule each)/;
/** Each recipe has its own code for these rules. */
const OWN_RULES = ['shutdown', 'recreatedZnode'];

const NAMES = Object.keys(TABLE) as (keyof typeof TABLE)[];
const ALL_RULES = [...RULES, ...DATA_RULES, ...SIGNAL_RULES];
const rowOf = (name: keyof typeof TABLE) => ({ ...TABLE[name], ...DATA_TABLE[name], ...WORK_TABLE[name] });

/** `npm test` checks most rules only with the first recipe to which they apply. */
function isRepetition(name: string, rule: (typeof ALL_RULES)[number]): boolean {
  if (OWN_RULES.includes(rule)) return ADAPTERS.test(name);
  return name !== NAMES.find((first) => typeof rowOf(first)[rule] === 'function');
}

// All but the first transport run only at night.
describe.each(TRANSPORTS.slice(0, sample(1, 1, Infinity)))('%s', (transport) => {
  beforeEach(async () => void (fixture = await Fixture.create(cluster.endpoints, transport)));
  /**
   * The client for browsers knows no process. Its pending requests keep Node.js alive, it warns on
   * the console, and it does not see the locks of other clients.
   */
  const knowsProcess = transport !== 'fetch';

  describe.each(NAMES)('%s', (name) => {
    for (const rule of ALL_RULES) {
      const cell = rowOf(name)[rule];
      if (rule === 'idle' && !knowsProcess) continue;
      if (typeof cell === 'function') it(rule, { tags: isRepetition(name, rule) ? ['slow'] : [] }, () => cell(fixture));
    }
  });

  describe('a closing client', () => {
    const lockedWithoutSignal: Run = (client, fn) => withLock(client, '/a', () => fn());

    it('records a job that finishes, also when its embedded server stops', { tags: 'slow' }, async () => {
      const options = { dataDir: await temporaryDirectory(fixture), port: 0, logger: false } as const;
      const server = fixture.use(await createServer(options));
      const client = await server.client({ drainTimeoutMs: NEVER_MS });
      const { finish } = await startBlocked(
        fixture,
        (_, fn) => runOnce(client, 'a', 1, ({ signal }) => fn(signal), { keepMs: 86_400_000 }),
        client,
      );
      const stopping = server.stop();
      await until(() => client.state === 'closed');
      finish();
      await stopping;
      const restarted = fixture.use(await createServer(options));
      expect(await once(await restarted.client(), nothing)).toEqual({ ran: false });
    });

    it('records a job that stops its embedded server', { tags: 'slow' }, async () => {
      const options = { dataDir: await temporaryDirectory(fixture), port: 0, logger: false } as const;
      const server = fixture.use(await createServer(options));
      const client = await server.client({ drainTimeoutMs: NEVER_MS });
      expect(await once(client, () => server.stop())).toMatchObject({ ran: true });
    });

    it.each([
      ['an enclosing term', leading, once],
      ['a nested lock', once, locked],
    ] as const)('does not record a job that the signal of %s may have stopped', async (_, outer, inner) => {
      const client = fixture.client({ drainTimeoutMs: 20 });
      const stop = (signal?: AbortSignal) =>
        client
          .close()
          .then(() => until(() => signal?.aborted !== false))
          .then(nothing);
      const running = outer(client, () => inner(client, stop).then(nothing, outer === once ? nothing : undefined));
      await expect(running).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
      expect(await once(fixture.client(), nothing)).toMatchObject({ ran: true });
    });

    it('finishes a loop over a watch inside a term, and then releases the term', async () => {
      const [client, watching] = [fixture.client(), Promise.withResolvers<void>()];
      void leading(client, async () => {
        for await (const _ of client.watch('/b', { snapshot: true })) watching.resolve();
      });
      await watching.promise;
      await eventually('close', client.close());
      await leading(fixture.client(), nothing);
    });

    it.each(['signal', 'watch'])('does not record a job that the end of its %s has stopped', async (kind) => {
      const client = fixture.client({ drainTimeoutMs: 20 });
      const interrupted = runOnce(
        client,
        'a',
        1,
        async (held) => {
          void client.close();
          if (kind === 'signal') await new Promise((resolve) => held.signal.addEventListener('abort', resolve));
          else for await (const _ of client.watch('/b')) break;
        },
        { keepMs: 86_400_000 },
      );
      await expect(interrupted).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
      expect(await once(fixture.client(), nothing)).toMatchObject({ ran: true });
    });

    it('invites no retry of an interrupted nested lock, and starts no job that it could not record', async () => {
      const [client, job] = [fixture.client(), vi.fn(nothing)];
      await leading(client, async () => {
        await expect(withLock(client, '/b', ({ signal: _ }) => client.close())).rejects.toMatchObject({
          code: 'CLIENT_CLOSED',
        });
        await expect(once(client, job)).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
      });
      expect(job).not.toHaveBeenCalled();
    });

    it('does not fail a function because a finished one inside it has read an outer signal', async () => {
      const client = fixture.client();
      await leading(client, async (signal) => {
        const work = () => withLock(client, '/c', () => signal!.aborted).then(() => client.close());
        expect(await outcomeOf(withLock(client, '/b', work))).toBe('resolved');
      });
    });

    it('fails a function whose loop over a watch it has ended', async () => {
      const client = fixture.client();
      const running = lockedWithoutSignal(client, async () => {
        for await (const _ of client.watch('/b', { snapshot: true })) void client.close();
      });
      expect(await outcomeOf(running)).toEqual(INTERRUPTED);
    });

    it('does not fail a late function that has only opened a mirror and a live value', async () => {
      const client = fixture.client({ drainTimeoutMs: 1 });
      await lockedWithoutSignal(client, async () => {
        await client.mirror('/b');
        const live = await liveValue(client, '/c', { schema: jsonCodec(), default: 0 });
        void client.close();
        await fixture.logged('still_running');
        await live.update(() => 1);
        expect(live.value).toBe(1);
      });
    });

    it('does not record a job whose wait for a queue item it has ended', async () => {
      const client = fixture.client({ drainTimeoutMs: 1 });
      const queue = new Queue(await client.session(), '/queue');
      const running = once(client, () => Promise.allSettled([queue.take(), client.close()]).then(nothing));
      await expect(running).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    });

    it.each<[string, (client: Client) => Promise<unknown>]>([
      ['a redlock', (client) => new Redlock(client).acquire(['a'], NEVER_MS)],
      ['the turn of onlyOne', (client) => onlyOne(client, 'a', { quietMs: NEVER_MS }, () => true)()],
      ['a firing of node-cron', async (client) => zklCoordinator(client).shouldRun('a', 1)],
    ])('gives back %s that was requested just before', { tags: 'slow' }, async (_, acquire) => {
      const client = fixture.client();
      await client.exists('/');
      const { finish } = await startBlocked(fixture, once, client);
      const [outcome, closing] = [outcomeOf(acquire(client)), client.close()];
      expect(String(await outcome)).toContain('CLIENT_CLOSED');
      finish();
      await closing;
      expect(await acquire(fixture.client())).toBeTruthy();
    });

    it('removes the queue entry of a waiting lease', async () => {
      const [client, holder] = [fixture.client(), fixture.client()];
      await startBlocked(fixture, locked, holder);
      const waiting = outcomeOf(acquireLease(client, '/a', { ttlMs: 120_000, waitMs: Infinity }));
      await until(async () => (await heldPaths(holder)).length === 2);
      await client.close();
      expect(await waiting).toMatchObject({ code: 'CLIENT_CLOSED' });
      await until(async () => (await heldPaths(holder)).length === 1);
    });

    it('removes the entry of a lease whose release has overtaken its waiting call', { tags: 'slow' }, async () => {
      const [client, holder] = [fixture.client({ attemptTimeoutMs: 100_000 }), fixture.client()];
      await startBlocked(fixture, locked, holder);
      const { clusterAccess } = internalsOf(client).caller!;
      const read = clusterAccess.read.bind(clusterAccess);
      const [released, rejoined] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const entries = async () => (await holder.exists('/a'))?.numChildren;
      let calls = 0;
      vi.spyOn(clusterAccess, 'read').mockImplementation(async (call, options) => {
        if (call.method.name === 'Acquire' && ++calls === 2) await released.promise;
        const reply = await read(call, options);
        if (call.method.name === 'Release' && calls === 2) {
          released.resolve();
          await until(async () => (await entries()) === 2);
          rejoined.resolve();
        }
        return reply;
      });
      const waiting = outcomeOf(acquireLease(client, '/a', { ttlMs: 120_000, waitMs: Infinity }));
      await until(() => calls === 2);
      // A running function keeps the client open, however slow the machine is.
      const { finish } = await startBlocked(fixture, once, client);
      void client.close();
      expect(await waiting).toMatchObject({ code: 'CLIENT_CLOSED' });
      await rejoined.promise;
      await until(async () => (await entries()) === 1);
      finish();
    });

    it('rejects a waiting call, but lets a running function take another lock', async () => {
      const client = fixture.client();
      const nested = () => withLock(client, '/b', ({ signal }) => signal.throwIfAborted());
      const { finish, outcome } = await startBlocked(
        fixture,
        (_, fn) => lockedWithoutSignal(client, () => fn().then(nested)),
        client,
      );
      const waiting = locked(client, nothing);
      void client.close();
      await expect(waiting).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
      finish();
      expect(await outcome).toBe('resolved');
    });

    it('waits inside a function for the others, unless they close it too', async () => {
      const [client, started, order] = [fixture.client(), Promise.withResolvers<void>(), [] as string[]];
      const last = () => (order.push('other'), client.close());
      const { finish, outcome } = await startBlocked(fixture, (_, fn) => once(client, () => fn().then(last)), client);
      const closer = lockedWithoutSignal(client, async () => {
        started.resolve();
        await client.close();
        order.push('closer');
      });
      await started.promise;
      finish();
      await eventually('both functions', Promise.all([closer, outcome]));
      expect(order).toEqual(['other', 'closer']);
    });

    it('waits for a term although the code that started the loop closes it', async () => {
      const [client, finished, order] = [fixture.client(), Promise.withResolvers<void>(), [] as string[]];
      void leading(client, () => (order.push('term'), finished.promise));
      await until(() => order.length > 0);
      const closing = client.close().then(() => order.push('closed'));
      await client.exists('/');
      order.push('finished');
      finished.resolve();
      await closing;
      expect(order).toEqual(['term', 'finished', 'closed']);
    });

    it('keeps extending the lease of a late function', async () => {
      const client = fixture.client({ drainTimeoutMs: 1 });
      const redlock = new Redlock(client, { automaticExtensionThreshold: 59_300 });
      await startBlocked(fixture, (_, fn) => redlock.using(['a'], 60_000, fn), client);
      await client.close();
      const extend = vi.spyOn(redlock, 'extend');
      await until(() => extend.mock.settledResults.some(({ type }) => type === 'fulfilled'));
    });

    it.each(knowsProcess ? [true, false] : [])(
      'lets the process exit beside a function that never returns (stream: %s)',
      { tags: 'slow' },
      (stream) =>
        fixture.expectIdle(
          async (client) => {
            const loop = client.watch('/unchanged')[Symbol.asyncIterator]().next();
            await startBlocked(fixture, partitioned, client);
            await Promise.all([client.close(), loop]);
          },
          { drainTimeoutMs: 1, stream },
        ),
    );
  });

  describe('an object with only the methods of the declared type', () => {
    const WRAPPERS: Record<string, (client: Client) => Client> = {
      'passes its options on': (client) => ({ session: (options) => client.session(options) }) as Client,
      'drops its options': (client) => ({ session: () => client.session() }) as Client,
    };

    describe.each(Object.entries(WRAPPERS))('that %s', (_, wrap) => {
      it.each(Object.entries({ locked, once, leading, partitioned }))(
        'in a job, %s follows the shutdown',
        { tags: 'slow' },
        async (name, run) => {
          const client = fixture.client({ drainTimeoutMs: 1 });
          await startBlocked(fixture, run, fixture.client());
          const open = vi.spyOn(client, 'session');
          const isLoop = name === 'leading' || name === 'partitioned';
          const job = runOnce(
            client,
            'outer',
            1,
            async () => {
              open.mockClear();
              const waiting = outcomeOf(run(wrap(client), nothing));
              await until(() => open.mock.settledResults.some(({ type }) => type === 'fulfilled'));
              void client.close();
              // A job may need a lock in order to finish, so only loops are ended.
              if (isLoop) await waiting;
            },
            { keepMs: 86_400_000 },
          );
          expect(await outcomeOf(job)).toEqual(
            isLoop ? expect.objectContaining({ code: 'CLIENT_CLOSED' }) : 'resolved',
          );
        },
      );

      it('loses no attempt of a scheduled job to a shutdown', { tags: 'slow' }, async () => {
        const [client, jobs] = [fixture.client({ drainTimeoutMs: 1 }), new Schedules(fixture.client())];
        const stop = ({ signal }: { signal: AbortSignal }) => client.close().then(() => until(() => signal.aborted));
        await schedule(wrap(client), 'a', RARELY, stop).ready;
        await jobs.runNow('a');
        await until(() => client.state === 'closed');
        fixture.use(schedule(fixture.client(), 'a', RARELY, nothing));
        const hasEnded = ({ outcome }: { outcome: string }) => outcome === 'succeeded' || outcome === 'failed';
        expect(await until(async () => (await jobs.get('a')).runs.find(hasEnded))).toMatchObject({
          outcome: 'succeeded',
        });
      });

      it("reports to the client's logger", async () => {
        const terms = leaderTerms(wrap(fixture.client()), '/a', { onLeader: () => JSON.stringify(1n) });
        await terms.next();
        await fixture.logged('callback_failed');
        await terms.return();
      });
    });

    it('starts no job of onlyOne or node-cron during a shutdown', async () => {
      const client = fixture.client();
      const [create, transaction] = [client.create.bind(client), client.transaction.bind(client)];
      await startBlocked(fixture, once, client);
      void client.close();
      const closed = { code: 'CLIENT_CLOSED' };
      await expect(onlyOne({ create, transaction }, 'a', { quietMs: 1 }, nothing)()).rejects.toMatchObject(closed);
      await expect(zklCoordinator({ create }).shouldRun('a', 1)).rejects.toMatchObject(closed);
      expect(
        await zklCoordinator({ create: (...values) => fixture.client().create(...values) }).shouldRun('a', 1),
      ).toBe(true);
    });
  });

  describe('a lock that is lost', () => {
    const lose = async (client: Client, signal?: AbortSignal): Promise<void> => {
      await client.deleteRecursive('/a');
      await until(() => signal!.aborted);
    };

    it('fails a job inside it that reads its signal', async () => {
      const client = fixture.client();
      await expect(leading(client, (signal) => once(client, () => lose(client, signal)).then(nothing))).rejects.toThrow(
        'was deleted',
      );
      expect(await once(client, nothing)).toMatchObject({ ran: true });
    });

    it('does not fail a job around it, which can take it again', async () => {
      const client = fixture.client();
      const job = once(client, () =>
        expect(locked(client, (signal) => lose(client, signal))).rejects.toThrow('LOCK_LOST'),
      );
      expect(await job).toMatchObject({ ran: true });
    });
  });

  describe('callbacks', () => {
    it('tell a candidate who leads, in their own context, although they throw', async () => {
      const first = await startBlocked(fixture, leading, fixture.client());
      const seen: unknown[] = [];
      const terms = fixture.context.run('own', () =>
        leaderTerms(fixture.client(), '/a', {
          data: 'second',
          onLeader(leader) {
            seen.push(leader && [leader.data, leader.isSelf, fixture.context.getStore()]);
            throw new Error('broken');
          },
        }),
      );
      const [term, observer] = [terms.next(), fixture.client()];
      await until(async () => seen.length === 1 && (await heldPaths(observer)).length === 2);
      first.finish();
      await until(() => seen.length === 2);
      expect((await term).value?.signal.aborted).toBe(false);
      await terms.return();
      expect(seen).toEqual([['', false, 'own'], ['second', true, 'own'], undefined]);
      expect(new Set(fixture.lines.map(({ event }) => event))).toEqual(new Set(['callback_failed']));
    });

    it('of a watch and of the state run in their own context, and may close the client', async () => {
      const [client, seen] = [fixture.client(), [] as string[]];
      await fixture.context.run('connection', () => client.exists('/'));
      const note = (what: string): void => void seen.push(`${what} in ${fixture.context.getStore()}`);
      void fixture.context.run('a', () => client.watch('/', { snapshot: true }).forEach(({ type }) => note(type)));
      await until(() => seen.length > 0);
      client.onState(() => void client.close());
      fixture.context.run('b', () => client.onState(note));
      await expect.poll(() => seen).toEqual(['reset in a', 'connected in b', 'closed in b']);
    });

    const reject = (): Promise<void> => Promise.reject(new Error('disk full'));
    if (!knowsProcess) return;
    it.each([
      ['ZKL_CALLBACK_FAILED', undefined],
      ['ZKL_LOGGER_FAILED', { log: reject, warn: reject }],
    ])('that fail repeatedly cause one warning: %s', async (code, logger) => {
      const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
      const client = fixture.client({ logger });
      const mirror = await client.mirror('/a');
      mirror.onChange(() => JSON.stringify(1n));
      for (const value of ['1', '2', '3']) await mirror.reached((await client.put('/a', value)).zxid);
      const detail: unknown = expect.stringContaining('contract.test.ts');
      expect(warn.mock.calls).toEqual([[expect.stringContaining('BigInt'), { type: 'ZklWarning', code, detail }]]);
    });
  });

  it.each(knowsProcess ? Object.entries({ locked, leading }) : [])(
    'a process that waits for itself is reported: %s',
    { tags: 'slow' },
    async (_, run) => {
      await startBlocked(fixture, run, fixture.client());
      void outcomeOf(run(fixture.client({ timeoutMs: 50 }), nothing));
      expect((await fixture.logged('waits_for_itself')).path).toBe('/a');
    },
  );

  describe('the session of withLock', () => {
    /** Makes the monotonic clock jump while no timer runs, as it does in a blocked process. */
    function block(forMs: number): void {
      const now = performance.now.bind(performance);
      // Only the client's code jumps: the server shares this process.
      vi.spyOn(performance, 'now').mockImplementation(() => now() + (fixture.context.getStore() ? forMs : 0));
    }

    it('says at its expiry that the event loop was blocked', async () => {
      const blocking = fixture.context.run('client', () => withLock(fixture.client(), '/a', () => block(130_000)));
      await expect(blocking).rejects.toThrow(/lock \/a was lost.*event loop was blocked.*sessionTimeoutMs/);
    });

    it.each([
      [0, 1],
      [113_000, 2],
      [130_000, 2],
    ])('after an idle pause of %i ms, the next lock uses session %i', (pauseMs, sessions) =>
      fixture.context.run('client', async () => {
        const client = fixture.client();
        const open = vi.spyOn(client, 'session');
        await locked(client, nothing);
        block(pauseMs);
        await locked(client, nothing);
        expect(open).toHaveBeenCalledTimes(sessions);
        expect(await heldPaths(client)).toEqual([]);
      }),
    );

    it('has the timeout of the call, and one that the server does not grant is refused', async () => {
      const client = fixture.client();
      const open = vi.spyOn(client, 'session');
      await withLock(client, '/a', nothing, { sessionTimeoutMs: 70_000 });
      await runOnce(client, 'a', 1, nothing, { keepMs: 86_400_000, sessionTimeoutMs: 70_000 });
      expect(open.mock.settledResults.map(({ value }) => (value as Session).timeoutMs)).toEqual([70_000]);
      const tooLong = /BAD_ARGUMENTS.*600000 ms.*at most 120000 ms.*timing.maxSessionTimeoutMs/;
      const options = { sessionTimeoutMs: 600_000 };
      await expect(runOnce(client, 'a', 2, nothing, { keepMs: 86_400_000, ...options })).rejects.toThrow(tooLong);
      await expect(withLock(fixture.client(options), '/a', nothing)).rejects.toThrow(tooLong);
      await expect(leaderTerms(client, '/a', options).next()).rejects.toThrow(tooLong);
      await expect(withPartitions(client, '/b', 1, nothing, options)).rejects.toThrow(tooLong);
      await using job = schedule(client, 'a', { cron: '0 0 1 1 *', ...options }, nothing);
      await expect(job.ready).rejects.toThrow(tooLong);
      await expect(client.session({ timeoutMs: 30 })).rejects.toThrow(/at least 500 ms.*timing.minSessionTimeoutMs/);
    });

    it('keeps a lock whose watch is refused, and still notices its deletion', { tags: 'slow' }, async () => {
      const own = fixture.use(await Cluster.start(1, { limits: { watchesPerStreamMax: 1 } }));
      const client = fixture.client({ endpoints: own.endpoints, chroot: '/' });
      const open = vi.spyOn(client, 'session');
      await withLock(client, '/b', nothing);
      const session = open.mock.settledResults[0]!.value as Session;
      await session.watch('/other').ready();
      const watch = vi.spyOn(session, 'watch');
      const { signal } = await startBlocked(fixture, locked, client);
      await until(() => watch.mock.calls.length > 1 || signal!.aborted);
      expect(signal!.aborted).toBe(false);
      await client.deleteRecursive('/a');
      await until(() => signal!.aborted);
    });

    it('outlasts an outage while it is idle, and reports nothing', { tags: 'slow' }, async () => {
      const own = fixture.use(await Cluster.start(1));
      const client = fixture.client({ endpoints: own.endpoints, chroot: '/' });
      const open = vi.spyOn(client, 'session');
      await locked(client, nothing);
      const session = open.mock.settledResults[0]!.value as Session;
      await own.kill();
      // Without a stream, only the next request shows the outage.
      if (!hasStreams(transport)) void outcomeOf(session.exists('/'));
      await until(() => session.state === 'suspended');
      await own.serve(own.ids);
      expect(fixture.lines).toEqual([]);
      await locked(client, nothing);
      expect(open).toHaveBeenCalledOnce();
    });
  });
});
