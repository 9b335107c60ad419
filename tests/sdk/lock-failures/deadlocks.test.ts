/** The logger, the listing of locks and the server's check must agree on what is a deadlock. */
import { cancelLock, Lock, withLock, withPermit, type Client, type ClientOptions } from '@zkl/client-sdk';
import { findDeadlocks, Inspector } from '@zkl/client-sdk/inspect';
import { withAllHolders } from '@zkl/console/internal';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { readDataFacts } from '../../../packages/client-sdk/src/inspect/read-facts.ts';
import { WaitReports } from '../../../packages/server/src/coordination/inspect/wait-reports.ts';
import { abandonHandles } from '../../support/cleanup.ts';
import { sleep, stopClock } from '../races/stopped-clock.ts';
import { withTimers } from '../timed/timed-test.ts';

/** Long enough for a wait to count, to be reported, and to be seen by a scan. */
const REPORTED_MS = 17_000;

let cluster: TestCluster;
beforeAll(async () => {
  // The servers load this on demand, for which the fake clock would not wait.
  await import('@zkl/client-sdk/internal/jobs');
  stopClock();
  const timing = { tickMs: 250, heartbeatMs: 500, electionTimeoutMs: 2_000 };
  cluster = await withTimers(startTestCluster({ servers: 3, server: { timing } }));
});
afterAll(() => withTimers(cluster.close()));

type Step = (client: Client, fn: () => Promise<unknown>, signal: AbortSignal) => Promise<unknown>;
const lock =
  (path: string, options?: { sessionTimeoutMs: number }): Step =>
  (client, fn, signal) =>
    withLock(client, path, fn, { ...options, signal });
const permit =
  (path: string, permits: number): Step =>
  (client, fn, signal) =>
    withPermit(client, path, permits, fn, { signal });
const [x, y, two] = [lock('/x'), lock('/y'), permit('/two', 2)];

/** Processes below a root of their own, each connected to another server. */
class Scene {
  static #count = 0;
  readonly logged: string[] = [];
  readonly stop = new AbortController();
  readonly #root = `/scene-${Scene.#count++}`;
  readonly #clients: Client[] = [];

  client(index: number): Client {
    const warn = ({ event }: { event: string }, text: string): void =>
      void this.logged.push(`${index} ${event} ${text.match(/\/\w+/g)?.sort().join(' ')}`);
    const options: Partial<ClientOptions> = { chroot: this.#root, logger: { info: () => undefined, warn } };
    return (this.#clients[index] ??= cluster.client({
      ...options,
      of: [index + 1],
      discover: false,
    }));
  }

  /** Starts a task that takes its steps half a second apart, and then works until the end. */
  start(index: number, ...steps: Step[]): void {
    const { signal } = this.stop;
    const stopped = new Promise((resolve) => signal.addEventListener('abort', resolve));
    const from = (at: number): Promise<unknown> =>
      steps[at]?.(this.client(index), () => sleep(500).then(() => from(at + 1)), signal) ?? stopped;
    from(0).catch(() => undefined);
  }

  /** The deadlocks of the listing, which must be those of the server's check. */
  async deadlocks(): Promise<string[]> {
    const inspector = new Inspector(this.client(2));
    const { locks } = await inspector.listLocks('/', { contended: true });
    const listed = findDeadlocks(await withAllHolders(inspector, locks, undefined)).map((group) =>
      group.map(({ path }) => path),
    );
    const facts = await readDataFacts(this.client(2), 1_000, {});
    expect(facts).toMatchObject({ locksChecked: true, deadlocks: listed.map((paths) => ({ paths })) });
    return listed.map((paths) => paths.sort().join(' '));
  }

  async run(test: (scene: Scene) => Promise<void>): Promise<void> {
    await cluster.client({ logger: false }).create(this.#root);
    try {
      await test(this);
    } finally {
      this.stop.abort();
      await sleep(600);
      for (const client of Object.values(this.#clients)) abandonHandles(client);
      await Promise.all(Object.values(this.#clients).map((client) => client.close()));
    }
  }
}

const play = (test: (scene: Scene) => Promise<void>): Promise<void> => withTimers(new Scene().run(test));

it.each<[string, [number, ...Step[]][], string, string[]]>([
  [
    'two processes',
    [
      [0, x, y],
      [1, y, x],
    ],
    '/x /y',
    ['0 possible_deadlock', '1 possible_deadlock'],
  ],
  [
    'two tasks of one process',
    [
      [0, x, y],
      [0, y, x],
      [1, x],
    ],
    '/x /y',
    ['0 possible_deadlock'],
  ],
  [
    'two sessions of one client',
    [
      [0, x, y],
      [0, lock('/y', { sessionTimeoutMs: 20_000 }), x],
    ],
    '/x /y',
    ['0 possible_deadlock', '0 possible_deadlock'],
  ],
  [
    'the holders of a semaphore',
    [
      [0, two, two],
      [1, two, two],
    ],
    '/two',
    ['0 waits_for_itself', '1 waits_for_itself'],
  ],
  [
    'a lock and a semaphore',
    [
      [0, two, x],
      [0, two, x],
      [0, x, two],
    ],
    '/two /x',
    ['0 possible_deadlock'],
  ],
])('a deadlock of %s is reported after 10 s, and logged once', { tags: 'slow' }, (_, tasks, paths, events) =>
  play(async (scene) => {
    for (const task of tasks) scene.start(...task);
    await sleep(9_500);
    expect([await scene.deadlocks(), scene.logged]).toEqual([[], []]);
    await sleep(REPORTED_MS - 5_000);
    expect(await scene.deadlocks()).toEqual([paths]);
    expect(scene.logged.toSorted()).toEqual(events.map((event) => `${event} ${paths}`));
  }),
);

it('queued tasks, chains, and a semaphore with a working holder are no deadlock', () =>
  play(async (scene) => {
    const many = permit('/many', 52);
    scene.start(0, x);
    scene.start(1, y);
    for (let count = 0; count < 51; count++) scene.start(0, many, many);
    await sleep(200);
    scene.start(1, many);
    scene.start(0, y);
    scene.start(1, x);
    scene.start(0, lock('/z'), y);
    scene.start(1, lock('/z'));
    await sleep(REPORTED_MS);
    expect([await scene.deadlocks(), scene.logged]).toEqual([[], []]);
  }));

it('a call for its own permit with a timeout is not awaited, and so is no deadlock', { tags: 'slow' }, () =>
  play(async (scene) => {
    const { signal } = scene.stop;
    const followUp: Step = (client, fn) => {
      withPermit(client, '/one', 1, () => undefined, { signal, timeoutMs: 60_000 }).catch(() => undefined);
      return fn();
    };
    scene.start(0, permit('/one', 1), followUp);
    await sleep(REPORTED_MS + 4_000);
    expect([await scene.deadlocks(), scene.logged]).toEqual([[], []]);
  }),
);

it('a cancellation ends a deadlock if the holder passes its signal on', () =>
  play(async (scene) => {
    const client = scene.client(0);
    const task = (outer: string, inner: string): Promise<string> =>
      withLock(client, outer, ({ signal }) => sleep(500).then(() => withLock(client, inner, () => 'ok', { signal })));
    const results = Promise.allSettled([task('/x', '/y'), task('/y', '/x')]);
    await sleep(1_000);
    await cancelLock(scene.client(1), '/x');
    expect(await results).toMatchObject([{ reason: { code: 'CANCELLED' } }, { value: 'ok' }]);
  }));

it('a session of handles waits for all that it has asked for', { tags: 'slow' }, () =>
  play(async (scene) => {
    const session = await scene.client(1).session();
    await new Lock(session, '/y').acquire();
    scene.start(0, x, y);
    await sleep(200);
    new Lock(session, '/x').acquire({ signal: scene.stop.signal }).catch(() => undefined);
    await sleep(REPORTED_MS);
    expect([await scene.deadlocks(), scene.logged]).toEqual([['/x /y'], ['0 possible_deadlock /x /y']]);
  }),
);

it('a report ends with its wait, and a short wait sends none', { tags: 'slow' }, () =>
  play(async (scene) => {
    const reports = vi.spyOn(WaitReports.prototype, 'set');
    const givingUp: Step = (client, fn) => withLock(client, '/y', fn, { timeoutMs: REPORTED_MS }).catch(fn);
    scene.start(0, x, givingUp);
    scene.start(1, y, x);
    await sleep(200);
    scene.start(2, y);
    await sleep(9_500);
    expect(reports).not.toHaveBeenCalled();
    await sleep(REPORTED_MS - 10_000);
    expect(await scene.deadlocks()).toEqual(['/x /y']);
    await sleep(5_000);
    expect(await scene.deadlocks()).toEqual([]);
  }),
);

it('a backlog costs one report in 4 s, and does not hide a deadlock behind it', { tags: 'slow' }, () =>
  play(async (scene) => {
    const reports = vi.spyOn(WaitReports.prototype, 'set').mockClear();
    const finish = Promise.withResolvers<void>();
    const later: Step = (_, fn) => finish.promise.then(fn);
    for (const id of ['a', 'b']) scene.start(0, lock(`/first/${id}`), two, later, two);
    await sleep(1_000);
    for (let id = 0; id < 2_500; id++) scene.start(0, lock(`/queued/${id}`), two);
    await sleep(REPORTED_MS);
    expect([await scene.deadlocks(), scene.logged]).toEqual([[], []]);
    expect(reports.mock.results.map(({ value }) => value as unknown)).toEqual([undefined, undefined]);
    finish.resolve();
    await sleep(REPORTED_MS + 1_000);
    expect([await scene.deadlocks(), scene.logged]).toEqual([['/two'], ['0 waits_for_itself /two']]);
  }),
);
