import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isZklError } from '@zkl/client-sdk';
import type { Scenario } from '@zkl/testing/simulation';
import { Random } from '@zkl/testing/virtual-time';
import { test } from 'vitest';
import { simulateFor } from './new-seeds.ts';
import { startAll } from './support.ts';

const FAULTS_MS = 20_000;
const PATH = '/workers/shared';

const heartbeats: Scenario = async (sim) => {
  const random = new Random(sim.seed, 9);
  const options = { ttlMs: random.between(50, 1_000), timeoutMs: random.between(500, 10_000) };
  const faults: unknown[] = [];
  let isOver = false;
  let renewals = 0;
  startAll(sim, async (p) => {
    const client = p.client({ logger: false });
    for (; !p.signal.aborted && !isOver; await sleep(random.between(0, 4 * options.ttlMs))) {
      const [beat, later] = await Promise.allSettled([client.put(PATH, '', options), client.put('/later', '')]);
      if (beat.status === 'rejected') {
        if (['NODE_EXISTS', 'NO_NODE'].some((code) => isZklError(beat.reason, code))) faults.push(beat.reason);
      } else if (later.status === 'fulfilled' && later.value.zxid < beat.value.zxid) faults.push('overtaken');
      else if (!beat.value.created) renewals += 1;
    }
  });
  await sim.faults(FAULTS_MS);
  // The faults can leave the cluster without a quorum for nearly all of that time.
  await sim.cluster.whenServing();
  await sim.sleep(10_000);
  isOver = true;
  await sim.sleep(30_000);
  assert.deepEqual(faults, []);
  assert.ok(renewals > 0, 'no put has renewed the znode');
  assert.equal(await sim.cluster.client().exists(PATH), undefined, 'the znode has not expired');
};

test('puts with a TTL race with the expiry and with each other, and keep their order under faults', async () => {
  await simulateFor(1, heartbeats, { seeds: 10 });
});
