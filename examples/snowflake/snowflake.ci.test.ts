import { simulate, type Scenario } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import * as sdk from '@zkl/client-sdk';
import { startTestCluster } from '@zkl/testing';
import { expect, test } from 'vitest';
import * as snowflake from './snowflake.ts';

const SOURCE = new URL('snowflake.ts', import.meta.url);
/** Processes ask for ids at multiples of this time on their clocks, so that a repeat is likely. */
const STEP_MS = 500;

class FakeDatabase {
  readonly ids = new Set<bigint>();

  insert(ids: readonly bigint[]): void {
    for (const id of ids) {
      assert.ok(!this.ids.has(id), `the id ${id} was issued twice`);
      this.ids.add(id);
    }
  }
}

/** @param replaced - Exports of the SDK to replace, which plants a bug in the generator. */
function scenarioWith(replaced: Partial<typeof sdk> = {}): Scenario {
  return async (sim) => {
    const db = new FakeDatabase();
    for (const name of ['a', 'b', 'c']) {
      sim.process(name, async (p) => {
        // Each start is on a machine whose clock is up to 30 s behind. Faults also make it jump.
        const behindMs = Math.floor(Math.random() * 30_000);
        const now = () => Date.now() - behindMs;
        const { withWorkerId } = await p.run<typeof snowflake>(SOURCE, {
          modules: { '@zkl/client-sdk': { ...sdk, ...replaced } },
          globals: { Date: { UTC: Date.UTC, now } },
        });
        const [client, remoteDb] = [p.client(), p.remote(db)];
        while (!p.signal.aborted) {
          await withWorkerId(client, '/ids', async ({ nextId }) => {
            while (!p.signal.aborted) {
              await sleep(STEP_MS - (now() % STEP_MS));
              await remoteDb.insert(await Promise.all([nextId(), nextId()]));
            }
          }).catch(() => sleep(STEP_MS));
        }
      });
    }
    await sim.faults(60_000);

    await sim.sleep(15_000);
    const before = db.ids.size;
    await sim.sleep(2_000);
    assert.ok(db.ids.size > before, 'no ids after the faults');
  };
}

test('no id is issued twice', async () => {
  await simulate(scenarioWith(), { seeds: 10 });
});

test('ids repeat if the mark is not stored', async () => {
  const scenario = scenarioWith({ fencedSet: () => Promise.resolve() });
  await expect(simulate(scenario, { seeds: 10, minimise: false })).rejects.toThrow('was issued twice');
});

test('a holder fences off earlier ones, and gets no id once a later one has read the mark', async () => {
  await using cluster = await startTestCluster({ servers: 1 });
  const client = cluster.client();
  const newToken = () => sdk.withLock(client, '/tokens', ({ token }) => token);
  const stale = { code: 'BAD_VERSION' };

  const earlier = await newToken();
  await snowflake.withWorkerId(client, '/ids', async ({ nextId }) => {
    await expect(sdk.fencedSet(client, '/ids/marks/0', '1', earlier)).rejects.toMatchObject(stale);
    await sdk.fencedGet(client, '/ids/marks/0', await newToken());
    await expect(nextId()).rejects.toMatchObject(stale);
  });
});

test('with a clock behind the mark, ids count on after it, also beyond a full sequence', async () => {
  await using cluster = await startTestCluster({ servers: 1 });
  const client = cluster.client();
  const markMs = 2n ** 40n;
  await client.put('/ids/marks/0', String(markMs));

  const ids = await snowflake.withWorkerId(client, '/ids', ({ nextId }) =>
    Promise.all(Array.from({ length: 4_097 }, nextId)),
  );
  const first = (markMs + 1n) << 22n;
  expect([ids[0], ids[4_095], ids[4_096]]).toEqual([first, first + 4_095n, (markMs + 2n) << 22n]);
});
