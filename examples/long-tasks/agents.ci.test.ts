import { simulate, type Simulation } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Schedules } from '@zkl/client-sdk';
import { startTestCluster } from '@zkl/testing';
import { expect, test, vi } from 'vitest';
import { startAgents } from './agents.ts';
import { openStore, type Store } from './store.ts';

// The service logs each run that a fault has interrupted.
vi.spyOn(console, 'error').mockImplementation(() => undefined);

const CONVERSATIONS = ['v1', 'v2', 'v3', 'v4'];
const STEPS = 6;

/** Four tasks of a minute on three instances, with the calls that they make. */
async function startService(sim: Simulation, graceMs: number) {
  const store = openStore(':memory:');
  for (const conversation of CONVERSATIONS) {
    const message = { conversation, customer: 'acme', steps: STEPS };
    await sim.outside(() => store.add(message));
  }
  const calls: string[] = [];
  const api = { call: (key: string) => void calls.push(key) };
  for (const name of ['a', 'b', 'c']) {
    sim.process(
      name,
      async (p) => {
        const client = p.client();
        const drain = () => void client.close({ graceMs });
        process.on('SIGTERM', drain).on('SIGINT', drain);
        await startAgents(client, p.remote(store), async (key, signal) => {
          if (!key.startsWith('nightly/')) await p.remote(api).call(key);
          await sleep(10_000, null, { signal });
        });
      },
      { killAfterMs: graceMs + 10_000, restartOnCrash: true },
    );
  }
  async function finish() {
    await sim.sleep(180_000);
    assert.deepEqual(await sim.outside(() => store.unfinished()), []);
    return calls;
  }
  return finish;
}

const deploys = (graceMs: number) => async (sim: Simulation) => {
  const finish = await startService(sim, graceMs);
  await sim.faults(60_000, ['deploy', 'killLeader']);
  const calls = await finish();
  assert.equal(calls.length, new Set(calls).size, 'a call was repeated');
};

test('deploys and failovers cut off no call', async () => {
  await simulate(deploys(300_000), { seeds: 2, servers: 3 });
});

test('without time to drain, a deploy repeats calls', async () => {
  const run = simulate(deploys(0), { servers: 3, minimise: false });
  await expect(run).rejects.toThrow('a call was repeated');
});

test('every step is made, whatever fails', async () => {
  async function scenario(sim: Simulation) {
    const finish = await startService(sim, 300_000);
    await sim.faults(60_000);
    const steps = new Set(await finish());
    assert.equal(steps.size, CONVERSATIONS.length * STEPS);
  }
  await simulate(scenario, { seeds: 2 });
});

/** Two instances whose calls of the model last until they are aborted. */
async function startPair(store: Store = openStore(':memory:')) {
  const cluster = await startTestCluster({ servers: 1 });
  const events: string[] = [];
  async function startInstance() {
    const client = cluster.client({ logger: false });
    const agents = await startAgents(client, store, async (key, signal) => {
      events.push(`${key} starts`);
      await sleep(600_000, null, { signal }).finally(() =>
        events.push(`${key} ends`),
      );
    });
    return { client, ...agents };
  }
  return {
    a: await startInstance(),
    b: await startInstance(),
    seen: () => expect.poll(() => events, { timeout: 20_000 }),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

const message = { conversation: 'v1', customer: 'acme', steps: 1 };

test('another instance replaces a draining run, and stops the next', async () => {
  await using pair = await startPair();
  await pair.a.send(message);
  await pair.seen().toEqual(['v1/1/1 starts']);
  const closed = pair.a.client.close({ graceMs: 600_000 });

  await pair.b.send(message);
  const replaced = ['v1/1/1 starts', 'v1/1/1 ends', 'v1/2/1 starts'];
  await pair.seen().toEqual(replaced);
  await closed;

  await pair.b.stop('v1');
  await pair.seen().toEqual([...replaced, 'v1/2/1 ends']);
});

test('the kill switch stops a draining run, which resumes later', async () => {
  await using pair = await startPair();
  await pair.a.send(message);
  await pair.seen().toEqual(['v1/1/1 starts']);
  const closed = pair.a.client.close({ graceMs: 600_000 });

  await pair.b.client.put('/config/stopped', 'true');
  await closed;
  await pair.seen().toEqual(['v1/1/1 starts', 'v1/1/1 ends']);

  await pair.b.client.put('/config/stopped', 'false');
  await new Schedules(pair.b.client).runNow('resume');
  await pair.seen().toEqual(['v1/1/1 starts', 'v1/1/1 ends', 'v1/1/1 starts']);
});

test("a nightly job waits for its customer's limit", async () => {
  const store = openStore(':memory:');
  await store.add({ ...message, steps: 0 });
  await using pair = await startPair(store);
  await pair.a.client.put('/limits/customers/acme', '1');
  await pair.a.send(message);
  await pair.seen().toEqual(['v1/2/1 starts']);

  const jobs = new Schedules(pair.a.client);
  await expect.poll(async () => (await jobs.list()).length).toBe(2);
  await jobs.runNow('nightly/acme');
  await pair.a.send({ ...message, conversation: 'v2', customer: 'bolt' });
  await pair.seen().toEqual(['v1/2/1 starts', 'v2/1/1 starts']);

  await pair.a.stop('v1');
  await pair
    .seen()
    .toContainEqual(expect.stringMatching(/^nightly\/acme\/.* starts$/));
});
