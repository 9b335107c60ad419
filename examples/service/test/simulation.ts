// The simulation must be imported before any module that uses timers.
import { simulate, type Simulation } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { PGlite } from '@electric-sql/pglite';
import { Schedules } from '@zkl/client-sdk';
import { callService, type Call, type Result } from '../caller/call-service.ts';
import { directory } from '../src/directory.ts';
import { checkLedger, type Answer } from './check-ledger.ts';
import { FakeNetwork } from './fake-network.ts';
import { startInstances } from './start-instances.ts';

const db = await PGlite.create();
after(() => db.close());

async function scenario(sim: Simulation): Promise<void> {
  await sim.outside(() => db.exec('DROP TABLE IF EXISTS entries, accounts'));
  const network = new FakeNetwork();
  startInstances(sim, db, network);

  const client = sim.cluster.client({ logger: false });
  const service = await directory(client).follow('accounts');
  const call = (request: Call): Promise<Result> =>
    callService(service, request, network.fetch);
  await call({ method: 'PUT', path: '/accounts/anna' });
  await call({ method: 'PUT', path: '/accounts/ben' });
  await call({ method: 'PATCH', path: '/flags', body: { fee: 1 } });

  const answers: Answer[] = [];
  let stopAtMs = Infinity;

  async function customer(account: string, amount: number): Promise<void> {
    const path = `/accounts/${account}/entries`;
    while (sim.nowMs < stopAtMs) {
      const key = `${amount}-at-${sim.nowMs}`;
      let result: Result | undefined;
      while (!result) {
        assert.ok(sim.nowMs < stopAtMs + 30_000, 'the service did not recover');
        const request = { method: 'POST', path, key, body: { amount } };
        result = await call(request).catch(() => undefined);
      }
      answers.push({ account, key, ...result });
      await sim.sleep(2_000 * Math.random());
    }
  }

  async function injectFaults(): Promise<void> {
    await sim.faults(60_000);
    stopAtMs = sim.nowMs;
    await sim.sleep(40_000); // for sessions to expire, and runs to be retried
  }

  await Promise.all([
    customer('anna', 10),
    customer('anna', -15),
    customer('ben', 10),
    injectFaults(),
  ]);

  assert.equal(service.instances().length, 3);
  const { runs, problems } = await new Schedules(client).get('account-fees');
  assert.deepEqual(problems, []);
  const feeTimes = runs
    .filter((run) => run.outcome === 'succeeded')
    .map((run) => run.scheduledAt);
  await sim.outside(() => checkLedger(db, answers, feeTimes));
  await checkOutage(sim, network);
}

/** Without zkl, an instance serves reads, and refuses entries with 503. */
async function checkOutage(
  sim: Simulation,
  network: FakeNetwork,
): Promise<void> {
  sim.cluster.partition([[1]], { clients: [] });
  const account = 'http://a/accounts/anna';
  const write = await network.fetch(new URL(`${account}/entries`), {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': 'last' },
    body: JSON.stringify({ amount: 1 }),
  });
  const read = await network.fetch(new URL(account), { method: 'GET' });
  assert.deepEqual([write.status, read.status], [503, 200]);
}

await test('no entry is lost or made twice, whatever fails', async () => {
  const seeds = Number(process.env.SEEDS ?? 10);
  console.log(await simulate(scenario, { seeds, targetedSeeds: 20 }));
});
