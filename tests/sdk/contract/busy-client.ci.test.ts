/** Which writes a handover waits for, and what that costs, in round trips of virtual time. */
import { AsyncResource } from 'node:async_hooks';
import { Counter, enqueue, Lock, Queue, runOnce, withLock, type Client } from '@zkl/client-sdk';
import { Redlock } from '@zkl/redlock';
import { describe, expect, it } from 'vitest';
import { BACKLOG_TRIPS, inVirtualTime, ROUND_TRIP_MS, type Scene } from './virtual-time.ts';

/** Enough for a free lock, and far less than a backlog. */
const FEW_TRIPS = 10;

const nothing = (): void => undefined;

/** The client has already opened its shared session. */
const withClient = (use: (client: Client, scene: Scene) => Promise<void>) => (): Promise<void> =>
  inVirtualTime(async (scene) => {
    const client = await scene.client();
    await withLock(client, '/lock', nothing);
    await use(client, scene);
  });

/** Updates that nobody awaits. */
function burst(client: Client, path: string, size = 10): { readonly start: () => void; left: number } {
  const start = (): void => {
    for (let count = 0; count < size; count++) void new Counter(client, path).add().then(() => (updates.left -= 1));
  };
  const updates = { start, left: size };
  return updates;
}

describe("a function's release waits for its updates", () => {
  it(
    'behind those of other code',
    withClient(async (client, scene) => {
      scene.keepBusy(client);
      const updates = burst(client, '/hits');
      await withLock(client, '/lock', updates.start);
      expect(updates.left).toBe(0);
    }),
  );

  it(
    'in another async context, as of a listener or a shared queue',
    withClient(async (client, scene) => {
      scene.keepBusy(client);
      const updates = burst(client, '/own');
      await withLock(client, '/lock', AsyncResource.bind(updates.start));
      expect(updates.left).toBe(0);
    }),
  );

  it(
    'in another async context, behind a few handlers',
    withClient(async (client, scene) => {
      for (let count = 0; count < 3; count++) scene.repeat(() => new Counter(client, '/hits').add());
      const updates = burst(client, '/hits', 1);
      await withLock(client, '/lock', AsyncResource.bind(updates.start));
      expect(updates.left).toBe(0);
    }),
  );

  it(
    'in another async context, behind an earlier burst',
    withClient(async (client) => {
      burst(client, '/hits').start();
      const updates = burst(client, '/hits');
      await withLock(client, '/lock', AsyncResource.bind(updates.start));
      expect(updates.left).toBe(0);
    }),
  );

  it(
    'under the lock of another client',
    withClient(async (client, scene) => {
      const other = await scene.client();
      scene.keepBusy(client);
      const updates = burst(client, '/hits');
      await withLock(client, '/lock', () => withLock(other, '/inner', updates.start));
      expect(updates.left).toBe(0);
    }),
  );

  it(
    'and for those of the function around it',
    withClient(async (client) => {
      const updates = burst(client, '/own');
      await withLock(client, '/lock', async () => {
        updates.start();
        await withLock(client, '/inner', nothing);
        expect(updates.left).toBe(0);
      });
    }),
  );

  it(
    'before runOnce repeats a failed job',
    withClient(async (client, scene) => {
      scene.keepBusy(client);
      const updates = burst(client, '/hits');
      const fail = (): never => {
        updates.start();
        throw new Error('step');
      };
      await expect(runOnce(client, 'job', 1, fail, { keepMs: 86_400_000 })).rejects.toThrow('step');
      expect(updates.left).toBe(0);
    }),
  );
});

describe("a function's release does not wait for", () => {
  const OTHER_CODE: Readonly<Record<string, (client: Client, scene: Scene) => unknown>> = {
    'an earlier burst of updates': (client) => burst(client, '/hits', 30).start(),
    'the updates and the release of another function': (client, scene) => {
      void withLock(client, '/other', burst(client, '/hits', 30).start);
      return scene.sleep(FEW_TRIPS);
    },
    'an item that waits for updates': (client, scene) => {
      scene.keepBusy(client);
      scene.repeat(() => enqueue(client, '/queue', ''));
    },
  };
  for (const [name, start] of Object.entries(OTHER_CODE))
    it(
      name,
      withClient(async (client, scene) => {
        await start(client, scene);
        expect(await scene.tripsOf(() => withLock(client, '/lock', nothing))).toBeLessThan(FEW_TRIPS);
      }),
    );

  it(
    'handlers that have started while it ran',
    withClient(async (client, scene) => {
      const start = AsyncResource.bind(() => scene.keepBusy(client));
      expect(await scene.tripsOf(() => withLock(client, '/lock', start))).toBeLessThan(FEW_TRIPS);
    }),
  );
});

describe('in a busy client, redlock', () => {
  it(
    'does not fail if its lock expires while the release waits',
    withClient(async (client, scene) => {
      const updates = burst(client, '/hits');
      const work = async (): Promise<string> => {
        // The cluster then deletes the expired lock before the release arrives.
        scene.delayRequests(2 * BACKLOG_TRIPS);
        updates.start();
        return 'done';
      };
      const redlock = new Redlock(client, { automaticExtensionThreshold: 100 });
      expect(await redlock.using(['a'], BACKLOG_TRIPS * ROUND_TRIP_MS, work)).toBe('done');
      expect(scene.warnings).toEqual(['handover_timed_out']);
    }),
  );

  it(
    'acquires after an earlier release of that resource, and of no other',
    withClient(async (client, scene) => {
      const redlock = new Redlock(client, { retryCount: 0 });
      const first = await redlock.acquire(['a'], 10_000);
      scene.keepBusy(client);
      const again = Promise.all([first.release(), redlock.acquire(['a'], 10_000)]);
      expect(await scene.tripsOf(() => redlock.acquire(['b'], 10_000))).toBeLessThan(FEW_TRIPS);
      expect(BigInt((await again)[1].value)).toBeGreaterThan(BigInt(first.value));
    }),
  );
});

describe('queues', () => {
  const ITEMS = Array.from({ length: 50 }, (_, n) => String(n));

  it(
    'items and releases that alternate do not take a round trip each',
    withClient(async (client, scene) => {
      const session = await client.session();
      const locks = await Promise.all(Array.from({ length: 30 }, (_, n) => new Lock(session, `/lock-${n}`).acquire()));
      await enqueue(session, '/queue', '');
      const alternate = () => Promise.all(locks.flatMap((held) => [enqueue(session, '/queue', ''), held.release()]));
      expect(await scene.tripsOf(alternate)).toBeLessThan(FEW_TRIPS);
    }),
  );

  it(
    'items that wait keep their order',
    withClient(async (client) => {
      burst(client, '/hits').start();
      await Promise.all(ITEMS.map((item) => enqueue(client, '/queue', item)));
      const stored: string[] = [];
      for await (const { data } of client.children('/queue/items', { withData: true }))
        stored.push(Buffer.from(data!).toString());
      expect(stored).toEqual(ITEMS);
    }),
  );

  it(
    'an item follows earlier updates that take longer than a quarter of the session timeout',
    withClient(async (client, scene) => {
      const updates = burst(client, '/hits', 70);
      updates.start();
      await enqueue(client, '/queue', '');
      expect([updates.left, scene.warnings]).toEqual([0, []]);
    }),
  );

  it(
    'take reports a quota that has no space for the claims',
    withClient(async (client) => {
      await enqueue(client, '/queue', '');
      await client.setQuota('/queue', { countHard: 5 });
      await expect(new Queue(await client.session(), '/queue').take({ timeoutMs: 1_000 })).rejects.toMatchObject({
        code: 'QUOTA_EXCEEDED',
      });
    }),
  );

  it(
    'polling an empty queue leaves no znode behind',
    withClient(async (client, scene) => {
      const queue = new Queue(await client.session(), '/queues/empty');
      await expect(queue.take({ timeoutMs: 1_000 })).rejects.toMatchObject({ name: 'TimeoutError' });
      await scene.sleep(60_000 / ROUND_TRIP_MS);
      expect(await client.exists('/queues')).toBeUndefined();
    }),
  );
});
