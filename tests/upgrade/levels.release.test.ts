import { setTimeout as delay } from 'node:timers/promises';
import { createClient, type Client } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { NODE_ARGS } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { Clients } from './clients.ts';
import { RELEASE_OF_LEVEL_7, startAtLevel7 } from './level-7.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { hasEqualStates, type ServerProgram } from './release-servers.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';
import { changeServer } from './trial.ts';

const TTL = { ttlMs: 600_000 };

/** Repeats a put, and records how each attempt ends. */
class Heartbeat {
  /** `ok` or an error's code, once for each series of equal outcomes. */
  readonly outcomes: string[] = [];
  acknowledged = 0;
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(client: Client, path: string, options: object) {
    this.#running = (async () => {
      for (; !this.#isStopped; await delay(10)) {
        const outcome = await client.put(path, 'alive', options).then(
          () => 'ok',
          (error: { code: string; outcome: string }) => `${error.code} ${error.outcome}`,
        );
        if (outcome === 'ok') this.acknowledged++;
        if (outcome !== this.outcomes.at(-1)) this.outcomes.push(outcome);
      }
    })();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }
}

it.skipIf(!isInHistory(RELEASE_OF_LEVEL_7.commit))(
  'a cluster is upgraded, rolled back and raised to feature level 8 under the load of clients of both releases',
  async () => {
    await using cleanup = new Cleanup();
    const built = await BuiltRelease.build(PREVIOUS_RELEASE);
    cleanup.add(() => built.remove());
    const [old, current] = [built.server, thisRelease(NODE_ARGS[0]!)];
    const cluster = await startAtLevel7(cleanup, old, ['--timing-empty-container-ms', '0']);
    const options = { endpoints: cluster.endpoints, timeoutMs: PATIENCE_MS, logger: false } as const;
    const [openOld, openNew] = [() => built.sdk.createClient(options), () => createClient(options)];
    const client = cleanup.use(openNew());
    const load = { count: 2, rate: 100 };
    const loads = [
      await Clients.start({ ...built.sdk, createClient: openOld }, cluster.endpoints, { ...load, root: '/old-' }),
      await Clients.start({ createClient: openNew, Lock }, cluster.endpoints, { ...load, root: '/new-' }),
    ];
    for (const each of loads) cleanup.add(() => each.close());
    const rollTo = async (program: ServerProgram): Promise<void> => {
      for (const id of cluster.ids) expect((await changeServer(cluster, loads[0]!, id, program)).exitCode).toBe(0);
    };

    const beats = new Map<string, Heartbeat>();
    for (const [path, open, putOptions] of [
      ['/old-ttl', openOld, TTL],
      ['/new-ttl', openNew, TTL],
      ['/old-plain', openOld, {}],
      ['/new-plain', openNew, {}],
    ] as const) {
      await client.create(path, null, TTL);
      beats.set(path, new Heartbeat(cleanup.use(open()), path, putOptions));
      cleanup.add(() => beats.get(path)!.stop());
    }
    // This is how a recipe's path from below level 7 is stored.
    for (const path of ['/valued', '/bare']) {
      await client.create(path, null, { mode: 'container' });
      await client.create(`${path}/entry`);
    }
    await client.set('/valued', 'mine');

    await rollTo(current);
    await rollTo(old);
    await rollTo(current);
    expect(await client.cluster.level()).toMatchObject({ level: 7, levelMax: 8 });
    await client.cluster.planLevel('now');
    await until('feature level 8', async () => (await client.cluster.level()).level === 8);
    await until('a heartbeat of each client', () => beats.values().every(({ acknowledged }) => acknowledged > 0));
    // A restarted server replays its log from level 7.
    await rollTo(current);

    await Promise.all([...beats.values()].map((beat) => beat.stop()));
    expect(Object.fromEntries([...beats].map(([path, { outcomes }]) => [path, outcomes]))).toEqual({
      '/old-ttl': ['UNIMPLEMENTED rejected', 'ok'],
      '/new-ttl': ['UNIMPLEMENTED rejected', 'ok'],
      '/old-plain': ['ok', 'NODE_EXISTS rejected'],
      '/new-plain': ['ok', 'NODE_EXISTS rejected'],
    });
    for (const [path, { acknowledged }] of beats)
      expect((await client.get(path)).stat.version, path).toBe(acknowledged);
    await client.transaction().delete('/valued/entry').delete('/bare/entry').commit();
    await until('the cleanup', async () => !(await client.exists('/bare')));
    expect((await client.get('/valued')).text()).toBe('mine');
    for (const each of loads) expect(await each.finish()).toMatchObject({ faults: [], resets: 0 });
    expect(await hasEqualStates(cluster)).toBe(true);
  },
  600_000,
);
