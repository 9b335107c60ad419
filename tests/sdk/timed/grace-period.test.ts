import { EventEmitter, once } from 'node:events';
import * as zkl from '@zkl/client-sdk';
import type { Client, ScheduledJob } from '@zkl/client-sdk';
import { Redlock } from '@zkl/redlock';
import { describe, expect, vi } from 'vitest';
import { RARELY } from '../../support/stored-job.ts';
import { isPending, settle, sleep, timedTests } from './timed-test.ts';

const GRACE = { graceMs: 20_000 };
const CLOSED = { code: 'CLIENT_CLOSED' };

type Fn = (argument: { readonly signal: AbortSignal }) => Promise<unknown>;

/** A function that works for `ms`, unless it is asked to stop. */
const workFor =
  (ms: number): Fn =>
  async ({ signal }) => {
    await Promise.race([sleep(ms), once(signal, 'abort')]);
    signal.throwIfAborted();
  };
const ENDLESS = workFor(1_000_000);

/** How long a promise takes to settle, in whole seconds. */
async function secondsOf(promise: Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await Promise.allSettled([promise]);
  return Math.round((performance.now() - startMs) / 1_000);
}

async function startJob(client: Client, fn: Fn, isInList = false): Promise<Pick<ScheduledJob, 'close'>> {
  const name = isInList ? 'list/job' : 'job';
  const job = isInList ? zkl.scheduleEach(client, 'list', {}, fn) : zkl.schedule(client, name, { cron: RARELY }, fn);
  if ('set' in job) job.set([{ name: 'job', cron: RARELY }]);
  await settle();
  await new zkl.Schedules(client).runNow(name);
  await sleep(100);
  return job;
}

const HOLDS: Readonly<Record<string, (client: Client, fn: Fn) => Promise<unknown>>> = {
  withLock: (client, fn) => zkl.withLock(client, '/lock', fn),
  withPermit: (client, fn) => zkl.withPermit(client, '/permits', 1, fn),
  'withPermit with a stored limit': (client, fn) => zkl.withPermit(client, '/stored', { default: 1 }, fn),
  runOnce: (client, fn) => zkl.runOnce(client, 'key', 1, fn, { keepMs: 600_000 }),
  'using of redlock': (client, fn) =>
    new Redlock(client, { retryCount: -1 }).using(['lease'], 4_000, (signal) => fn({ signal })),
};

const it = timedTests();

describe.each(Object.entries(HOLDS))('%s', { tags: 'slow' }, (_, hold) => {
  it('finishes in the grace period, while waiting and new calls are refused', async ({ client }) => {
    const [closing, refused] = [client(), vi.fn<Fn>()];
    const running = hold(closing, workFor(15_000));
    await settle();
    const waiting = hold(closing, refused);
    await settle();
    const seconds = secondsOf(closing.close(GRACE));
    expect(await Promise.all([waiting, hold(closing, refused)].map(secondsOf))).toEqual([0, 0]);
    await expect(waiting).rejects.toThrow('closed');
    await running;
    expect(await seconds).toBe(15);
    expect(refused).not.toHaveBeenCalled();
  });

  it('is asked to stop at the end of the grace period', async ({ client }) => {
    const closing = client();
    const running = hold(closing, ENDLESS);
    await settle();
    expect(await Promise.all([running, closing.close(GRACE)].map(secondsOf))).toEqual([20, 20]);
    await expect(running).rejects.toThrow();
  });

  for (const [when, delayMs] of Object.entries({ 'already waits': 0, 'begins later': 1_000 }))
    it(`has the grace period inside a function, if it ${when}`, async ({ client, admin }) => {
      const closing = client();
      const blocker = hold(admin, () => sleep(3_000).then(() => Promise.reject(new Error('failed')))).catch(vi.fn());
      await settle();
      const running = zkl.withLock(closing, '/outer', () => sleep(delayMs).then(() => hold(closing, workFor(12_000))));
      await settle();
      await Promise.all([running, blocker, closing.close(GRACE)]);
    });
});

it('runOnce and jobs are recorded', async ({ client, admin }) => {
  const closing = client();
  const slot = HOLDS['runOnce']!(closing, workFor(15_000));
  for (const isInList of [false, true]) await startJob(closing, workFor(15_000), isInList);
  await Promise.all([slot, closing.close(GRACE)]);
  expect(await HOLDS['runOnce']!(admin, ENDLESS)).toEqual({ ran: false });
  for (const name of ['job', 'list/job'])
    expect(await new zkl.Schedules(admin).get(name)).toMatchObject({ runs: [{ outcome: 'succeeded' }] });
});

it('a function keeps its calls, watches, live values and handles', async ({ client, admin }) => {
  const closing = client();
  const flag = await zkl.liveValue(closing, '/flag', { schema: zkl.jsonCodec(), default: 'off' });
  const running = zkl.withLock(closing, '/lock', async () => {
    await using handle = await new zkl.Lock(await closing.session(), '/handle').acquire();
    for await (const _ of closing.watch('/go')) break;
    await closing.put('/result', JSON.stringify([flag.value, handle.signal.aborted]));
  });
  await settle();
  const closed = closing.close(GRACE);
  await sleep(15_000);
  for (const path of ['/flag', '/go']) await admin.create(path, '"on"').then(settle);
  await Promise.all([running, closed]);
  expect((await admin.get('/result')).text()).toBe('["on",false]');
});

it('terms, partitions, announcements and handles end at once', async ({ client, childrenOf }) => {
  const closing = client();
  const running = zkl.withLock(closing, '/lock', workFor(15_000));
  // A watch ends with the work that consumes it.
  const follow = () => closing.watch('/never').forEach(vi.fn());
  const terms = (async () => {
    for await (const _ of zkl.leaderTerms(closing, '/leader')) await follow();
  })();
  const partitions = zkl.withPartitions(closing, '/parts', 1, follow, { rebalanceDelayMs: 0 });
  new zkl.PersistentEphemeral(closing, '/services/own');
  const handle = await new zkl.Lock(await closing.session(), '/handle').acquire();
  await sleep(1_000);
  expect(await childrenOf('/services')).toEqual(['own']);
  const closed = closing.close(GRACE);
  expect(handle.signal.reason).toMatchObject(CLOSED);
  expect(await secondsOf(Promise.all([terms, partitions, handle.release(), settle()]))).toBe(0);
  expect([await childrenOf('/services'), await childrenOf('/leader')]).toEqual([[], []]);
  await Promise.all([running, closed]);
});

it('drainTimeoutMs counts from the end of the grace period', async ({ client, logged }) => {
  const closing = client();
  const running = zkl.withLock(closing, '/lock', () => sleep(30_000));
  await settle();
  expect([await secondsOf(closing.close(GRACE)), logged('still_running')]).toEqual([25, 1]);
  await running;
});

const SECOND_CALLS: readonly (readonly [string, (client: Client) => PromiseLike<void>, number])[] = [
  ['without a grace period', (client) => client.close(), 19],
  ['by await using', (client) => client[Symbol.asyncDispose](), 19],
  ['with a longer grace period', (client) => client.close({ graceMs: 60_000 }), 19],
  ['with a shorter grace period', (client) => client.close({ graceMs: 2_000 }), 2],
  ['with a grace period of 0', (client) => client.close({ graceMs: 0 }), 0],
];
for (const [how, close, seconds] of SECOND_CALLS)
  it(`a second close ${how} takes ${seconds} s`, async ({ client }) => {
    const closing = client();
    const running = zkl.withLock(closing, '/lock', ENDLESS).catch(vi.fn());
    await startJob(closing, ENDLESS);
    const first = closing.close(GRACE);
    await sleep(1_000);
    const ends = [running, first, Promise.resolve(close(closing))];
    expect(await Promise.all(ends.map(secondsOf))).toEqual([seconds, seconds, seconds]);
  });

it('a second close cannot add a grace period', async ({ client }) => {
  const closing = client({ drainTimeoutMs: 4_000 });
  await startJob(closing, ENDLESS);
  expect(await secondsOf(Promise.all([closing.close(), closing.close(GRACE)]))).toBe(2);
});

for (const isInList of [false, true])
  describe(isInList ? 'a list of jobs' : 'a job', { tags: 'slow' }, () => {
    it("that was closed just before its client has the client's grace period", async ({ client }) => {
      const closing = client();
      const closed = (await startJob(closing, ENDLESS, isInList)).close();
      await sleep(1_000);
      expect(await Promise.all([closed, closing.close(GRACE)].map(secondsOf))).toEqual([20, 20]);
    });

    it('can be closed with a grace period of its own', async ({ admin }) => {
      const job = await startJob(admin, ENDLESS, isInList);
      await expect(job.close({ graceMs: -1 })).rejects.toThrow('Invalid graceMs');
      expect(await secondsOf(job.close(GRACE))).toBe(20);
    });
  });

it('close refuses an invalid graceMs, and leaves the client open', async ({ admin }) => {
  for (const graceMs of [-1, '5', NaN, Infinity])
    await expect(admin.close({ graceMs } as never)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
  expect(await zkl.withLock(admin, '/lock', () => 1)).toBe(1);
});

it('close can be a listener, and reports only what looks like a grace period', async ({ client, logged }) => {
  const events = ['SIGTERM', 1, 0xc0000005, null, new Event('abort'), new Error('failed'), { timeoutMs: 5 }];
  // Not every build of Node.js has Temporal.
  const mistakes = [30_000, { grace: 5 }, { [Symbol.toStringTag]: 'Temporal.Duration' }];
  for (const value of [...events, { graceMs: undefined }, ...mistakes]) {
    const closing = client();
    const running = zkl.withLock(closing, '/lock', ENDLESS).catch(vi.fn());
    await settle();
    const listener: (signal: NodeJS.Signals) => unknown = closing.close.bind(closing);
    new EventEmitter().on('stop', listener).emit('stop', value);
    expect(await isPending(running)).toBe(false);
  }
  expect(logged('argument_ignored')).toBe(mistakes.length);
});

// Fastify and test runners wait for a callback from a hook that declares parameters.
it('close declares no parameter', async ({ admin, logged }) => {
  const jobs = [zkl.schedule(admin, 'job', { cron: RARELY }, ENDLESS), zkl.scheduleEach(admin, 'list', {}, ENDLESS)];
  for (const each of [...jobs, admin]) {
    expect(each.close.length).toBe(0);
    await each.close(30_000 as never);
  }
  expect(logged('argument_ignored')).toBe(3);
});
