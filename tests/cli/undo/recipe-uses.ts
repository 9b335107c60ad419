/** How an application uses each recipe, and what it may expect of that recipe after an `undo`. */
import * as zkl from '@zkl/client-sdk';
import type { LAYOUTS } from '@zkl/client-sdk/internal/tools';
import { expect } from 'vitest';
import type { Random } from '../../robustness/workload/random.ts';

export interface Scene {
  readonly client: zkl.Client;
  readonly session: zkl.Session;
  readonly random: Random;
  /** The subtree of this recipe, which does not exist at first. */
  readonly path: string;
}

export interface Outcome {
  /** The first step that came after the state to which `undo` went back. */
  readonly from: number;
  /** `undo` has named none of this recipe's znodes, and so promises that all is back. */
  readonly isComplete: boolean;
}

export interface Use {
  step(step: number): Promise<unknown>;
  check(outcome: Outcome): Promise<unknown>;
}

const HOUR_MS = 3_600_000;

/** Undefined if the znode does not exist. */
export async function textOf(client: zkl.Client, path: string): Promise<string | undefined> {
  const [answer] = (await client.multiRead([{ get: path }])).answers;
  return answer.kind === 'node' ? answer.node.text() : undefined;
}

export async function childrenOf(client: zkl.Client, path: string): Promise<readonly zkl.Child[]> {
  const [answer] = (await client.multiRead([{ children: path, withData: true, withStat: true }])).answers;
  return answer.kind === 'failed' ? [] : answer.page.children;
}

const valuesOf = async (client: zkl.Client, path: string): Promise<string[]> =>
  (await childrenOf(client, path)).map(({ data }) => Buffer.from(data ?? []).toString());

/** A recipe that stores nothing lasting must still work, with higher tokens if it has any. */
function passing(act: (scene: Scene) => Promise<bigint | void>): (scene: Scene) => Use {
  return (scene) => {
    let last = 0n;
    const step = async (): Promise<void> => {
      const token = await act(scene);
      if (token !== undefined) expect(token).toBeGreaterThan(last);
      last = token ?? last;
    };
    return { step, check: step };
  };
}

const held = (acquire: (scene: Scene) => Promise<zkl.Holding>): ((scene: Scene) => Use) =>
  passing(async (scene) => {
    await using holding = await acquire(scene);
    return holding.token;
  });

/** A recipe on plain znodes. The test compares those with the earlier state. */
export const PLAIN = '/plain';
function plain(act: (scene: Scene, step: number) => Promise<unknown>): (scene: Scene) => Use {
  return (scene) => ({
    async step(step) {
      await scene.client.create(scene.path + PLAIN, null, { parents: true, ifAbsent: true });
      await act({ ...scene, path: `${scene.path}${PLAIN}/value` }, step);
    },
    check: () => Promise.resolve(),
  });
}

/** A recipe that lets each of a few keys win once. */
function once(win: (scene: Scene, key: string) => Promise<boolean>): (scene: Scene) => Use {
  return (scene) => {
    const won = new Set<string>();
    return {
      async step() {
        const key = scene.random.pick(['a', 'b', 'c', 'd']);
        if (await win(scene, key)) won.add(key);
      },
      async check({ isComplete }) {
        if (isComplete) for (const key of won) expect(await win(scene, key), `${key} wins again`).toBe(false);
      },
    };
  };
}

function invoices({ client, random, path }: Scene): Use {
  const counter = `${path}/last`;
  let [highest, highestToken] = [0, 0n];
  return {
    async step() {
      await client.create(counter, '0', { parents: true, ifAbsent: true });
      const token = (await client.get('/')).zxid;
      const next = (Number((await zkl.fencedGet(client, counter, token)).text()) || 0) + 1;
      highestToken = token;
      if (random.below(5) === 0) return;
      await zkl.fencedSet(client, counter, String(next), token);
      highest = Math.max(highest, next);
    },
    async check({ isComplete }) {
      if (highestToken === 0n) return;
      if (isComplete && highest > 0) expect(await textOf(client, counter)).toBe(String(highest));
      await client.create(counter, '0', { parents: true, ifAbsent: true });
      await expect(zkl.fencedSet(client, counter, 'stale', highestToken - 1n)).rejects.toMatchObject({
        code: 'BAD_VERSION',
      });
    },
  };
}

function queue({ client, session, random, path }: Scene): Use {
  const [open, acknowledged] = [new Set<string>(), new Set<string>()];
  const waiting = (): Promise<string[]> => valuesOf(client, `${path}/items`);
  return {
    async step(step) {
      if (random.below(3) > 0 || (await waiting()).length === 0) {
        await zkl.enqueue(client, path, `item ${step}`);
        return open.add(`item ${step}`);
      }
      await using item = await new zkl.Queue(session, path).take();
      if (random.below(4) === 0) return undefined;
      await item.acknowledge();
      open.delete(item.text());
      return acknowledged.add(item.text());
    },
    async check({ isComplete }) {
      const items = (await waiting()).filter((item) => item.startsWith('item '));
      expect(items.filter((item, at) => acknowledged.has(item) || items.indexOf(item) < at)).toEqual([]);
      if (isComplete) expect(items.sort()).toEqual([...open].sort());
    },
  };
}

function job({ client, random, path }: Scene): Use {
  const schedules = new zkl.Schedules(client, path);
  let expected: { isPaused: boolean; runs: number } | undefined;
  const status = async (): Promise<typeof expected> => {
    const [found] = await schedules.list();
    return found && { isPaused: found.isPaused, runs: found.runs.filter(({ isManual }) => isManual).length };
  };
  async function run(): Promise<void> {
    const before = await status();
    if (before !== undefined && (await schedules.get('job')).cron === undefined) return;
    // A runner must delete a past pause. If a mistake has put data below one, it logs NOT_EMPTY.
    const children = await childrenOf(client, `${path}/job`);
    if (children.some(({ name, stat }) => name.startsWith('resumed-') && stat!.numChildren > 0)) return;
    let onRun = (): void => undefined;
    const hasRun = new Promise<void>((resolve) => (onRun = resolve));
    await using instance = zkl.schedule(client, 'job', { cron: '0 0 29 2 *', path }, onRun);
    await instance.ready;
    expected ??= { isPaused: false, runs: 0 };
    if (await client.exists(`${path}/job/paused`)) return;
    await schedules.runNow('job');
    await hasRun;
    expected.runs += 1;
  }
  return {
    async step() {
      if (expected === undefined || random.below(2) === 0) return run();
      const wasPaused = (await client.exists(`${path}/job/paused`)) !== undefined;
      await (wasPaused ? schedules.resume('job') : schedules.pause('job'));
      expected.isPaused = !wasPaused;
    },
    async check({ isComplete }) {
      expect(await client.exists(`${path}/job/run-now`)).toBeUndefined();
      if (isComplete) expect(await status()).toEqual(expected);
    },
  };
}

/** The queue of another library, whose consumer just deletes an item. */
export function foreignQueue({ client, random, path }: Scene): Use {
  const [open, consumed] = [new Map<string, number>(), new Set<string>()];
  let last = '';
  let firstStep = Infinity;
  const add = async (data: string): Promise<string> => {
    await client.create(path, null, { parents: true, ifAbsent: true });
    return (await client.create(`${path}/task-`, data, { sequential: true })).path;
  };
  return {
    async step(step) {
      firstStep = Math.min(firstStep, step);
      const [first] = await childrenOf(client, path);
      if (first === undefined || random.below(3) > 0) {
        last = [last, await add(`task ${step}`)].sort()[1]!;
        return open.set(`task ${step}`, step);
      }
      await client.delete(first.path);
      const task = Buffer.from(first.data ?? []).toString();
      open.delete(task);
      return task.startsWith('task ') && consumed.add(task);
    },
    async check({ from, isComplete }) {
      const tasks = await valuesOf(client, path);
      expect(tasks.filter((task) => consumed.has(task))).toEqual([]);
      // Nothing tells the deletion of a later task from its consumption.
      const earlier = [...open].filter(([, step]) => step < from).map(([task]) => task);
      if (isComplete) expect(tasks).toEqual(expect.arrayContaining(earlier));
      // Nor does anything tell the deletion of a later parent from the end of its use.
      const isLeftOut = firstStep >= from && (await client.exists(path)) === undefined;
      if (isComplete && !isLeftOut)
        expect((await add('next')) > last, 'the sequence counter has not fallen').toBe(true);
    },
  };
}

/** By the name of the recipe's file. */
export const USES = {
  barrier: plain(({ client, random, path }) =>
    new zkl.Barrier(client, path)[random.pick(['raise', 'lift'] as const)](),
  ),
  claim: once(({ client, path }, key) => zkl.claim(client, `${path}/${key}`, { keepMs: 3_600_000 })),
  counter: plain(({ client, path }) => new zkl.Counter(client, path).add()),
  'double-barrier': passing(async ({ session, path }) => {
    const barrier = new zkl.DoubleBarrier(session, path, 1);
    expect(await session.exists(`${path}/open`)).toBeUndefined();
    await barrier.enter();
    await barrier.leave();
  }),
  fencing: invoices,
  group: passing(async ({ client, session, path }) => {
    await new zkl.Group(client, path).join(session, 'member');
    await client.delete(`${path}/member`);
  }),
  'leader-election': held(({ session, path }) => new zkl.LeaderElection(session, path).lead()),
  lease: passing(async ({ client, path }) => {
    const { lease, token } = (await zkl.acquireLease(client, path, { ttlMs: 60_000 })) as zkl.HeldLease;
    await zkl.releaseLease(client, lease);
    return token;
  }),
  'live-value': plain(async ({ client, path }, step) => {
    await using live = await zkl.liveValue(client, path, {
      schema: zkl.jsonCodec(),
      default: 0,
      onError: () => undefined,
    });
    await live.update(() => step);
  }),
  lock: held(({ session, path }) => new zkl.Lock(session, path).acquire()),
  'multi-lock': passing(async ({ session, path }) => {
    await (await new zkl.MultiLock(session, [`${path}/a`, `${path}/b`]).acquire()).release();
  }),
  'only-one': once(
    async ({ client, path }, key) =>
      (await zkl.onlyOne(client, key, { quietMs: HOUR_MS, path }, () => true)()) === true,
  ),
  partitions: passing(async ({ client, path }) => {
    const stop = new AbortController();
    let token = 0n;
    const handler = (owned: { readonly token: bigint }): void => ((token = owned.token), stop.abort());
    await zkl.withPartitions(client, path, 1, handler, { signal: stop.signal, rebalanceDelayMs: 0 });
    return token;
  }),
  'persistent-ephemeral': passing(async ({ client, path }) => {
    await using znode = new zkl.PersistentEphemeral(client, `${path}/here`);
    await znode.ready;
  }),
  queue,
  'read-write-lock': held(({ session, path }) => new zkl.ReadWriteLock(session, path).acquireWrite()),
  'run-once': once(
    async ({ session, path }, key) =>
      (await zkl.runOnce(session, 'job', key, () => 0, { keepMs: 86_400_000, path })).ran,
  ),
  schedule: job,
  semaphore: held(({ session, path }) => new zkl.Semaphore(session, path, 2).acquire()),
  'service-discovery': passing(async ({ client, path }) => {
    await using instance = new zkl.ServiceDirectory(client, path).announce('api', 'a', {});
    await instance.ready;
  }),
  'with-lock': passing(({ client, path }) => zkl.withLock(client, path, ({ token }) => token)),
} satisfies Record<Exclude<keyof typeof LAYOUTS, 'redlock'>, (scene: Scene) => Use>;
