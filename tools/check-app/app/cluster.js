import assert from 'node:assert/strict';
import { ZklError } from '@zkl/client-sdk';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { startTestCluster } from '@zkl/testing';
import { simulate } from '@zkl/testing/simulation';

const cluster = await startTestCluster({ servers: 3 });
try {
  const client = cluster.client();
  await client.create('/app', 'before');
  await cluster.killLeader();
  const { data } = await withLock(client, '/locks/app', () => client.get('/app'));
  assert.equal(new TextDecoder().decode(data), 'before');
  // Fails if the test cluster has its own copy of the client's classes.
  await assert.rejects(client.get('/missing'), ZklError);
} finally {
  await cluster[Symbol.asyncDispose]();
}

const scenario = async (sim) => {
  sim.process('a', (p) =>
    setInterval(
      () =>
        p
          .client()
          .get('/')
          .catch(() => undefined),
      2_000,
    ),
  );
  await sim.faults(10_000, ['partition']);
};
assert.equal((await simulate(scenario, { seeds: 1 })).seeds, 1);
