// `zkl status` must stay quiet on a healthy cluster, and pace its restart safely.
import { withLock, type Client } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { temporaryFolder, zkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { DrillSite, IGNORE_HOST } from './drill-site.ts';

/** Repeats each step until the returned function is called, which reports how many have run. */
function keepBusy(cleanup: Cleanup, ...steps: (() => Promise<unknown>)[]): () => Promise<number> {
  let [isStopped, count] = [false, 0];
  const running = Promise.all(
    steps.map(async (step) => {
      for (; !isStopped; count++) await step();
    }),
  );
  running.catch(() => undefined);
  cleanup.add(() => void (isStopped = true));
  return async () => {
    isStopped = true;
    await running;
    return count;
  };
}

const writers = (client: Client, bytes: number): (() => Promise<unknown>)[] =>
  [1, 2, 3, 4].map((at) => () => client.put(`/load/${at}`, new Uint8Array(bytes)));

it('finds no problem after an election, under load, and while snapshots are written', async () => {
  await using cleanup = new Cleanup();
  const site = new DrillSite(cleanup);
  await site.serve(3, '--limits-snapshot-every-bytes', String(4 << 20));
  const { leaderId } = await site.client().cluster.members();
  await site.cluster.stop([leaderId], 'SIGKILL');
  site.start(leaderId);
  await site.wait();

  // The tasks of two clients contend for two locks, so their sessions often wait for each other.
  const clients = [site.client(), site.client()];
  const lockers = clients.flatMap((client) =>
    ['/a', '/b'].map((path) => () => withLock(client, path, () => client.put('/c', 'x'))),
  );
  const stop = keepBusy(cleanup, ...writers(site.client(), 64 << 10), ...lockers);
  const snapshots = new Set<bigint>();
  for (let looks = 0; looks < 10 || snapshots.size < 4; looks++) {
    expect(looks).toBeLessThan(200);
    expect(await site.check(...IGNORE_HOST)).toMatchObject({ code: 0, problems: [] });
    snapshots.add((await clients[0]!.cluster.status()).snapshotZxid);
  }
  expect(await stop()).toBeGreaterThan(100);
});

it('a local cluster is quiet, until a server stops', async () => {
  await using folder = await temporaryFolder();
  const at = ['--data-dir', folder.path];
  expect((await zkl(['cluster', 'start', ...at])).code).toBe(0);
  const { stdout, stderr } = await zkl(at, { stdin: 'put /a x\nstatus\nmembers\n' });
  expect(stdout + stderr).not.toContain('Zkl');
  expect(await zkl(at, { stdin: 'cluster kill-leader\nstatus\n' })).toMatchObject({
    stdout: expect.stringContaining('no answer') as unknown,
    stderr: expect.stringContaining('ZklServerAway') as unknown,
  });
  await zkl(['cluster', 'restart', ...at]);
  await zkl(['cluster', 'kill', '3', ...at]);
  await until(async () =>
    (await zkl(['status', ...at])).stderr.includes('Start it with `zkl cluster restart 3 --data-dir '),
  );
  await zkl(['cluster', 'restart', '3', ...at]);
  expect((await zkl(['status', '--wait', '--check', ...IGNORE_HOST, ...at])).code).toBe(0);
});

it('finds no problem after transfers of the leadership, and after one long pause', async () => {
  await using cleanup = new Cleanup();
  const site = new DrillSite(cleanup);
  await site.serve(3);
  const { leaderId } = await site.client().cluster.members();
  const other = (leaderId % 3) + 1;
  site.signal(leaderId, 'SIGSTOP');
  await site.cluster.client(other).put('/a', 'x');
  site.signal(leaderId, 'SIGCONT');
  await site.wait();
  for (let round = 0; round < 4; round++) {
    for (const id of [leaderId, other]) {
      expect(await site.client().cluster.transferLeadership(id)).toBe(id);
      await site.wait();
    }
  }
  expect(await site.check(...IGNORE_HOST)).toMatchObject({ code: 0, problems: [] });
});

/** Restarts each server twice under load, the second time without its data. */
async function expectSafeRestart(site: DrillSite, start: (id: number) => unknown): Promise<void> {
  const { cluster, cleanup } = site;
  const stop = keepBusy(cleanup, ...writers(site.client(), 4 << 10));
  for (const isWiped of [false, true]) {
    for (const id of cluster.ids) {
      await (isWiped ? cluster.wipe([id]) : cluster.stop([id]));
      // This needs both others, so it shows that the previous wait did not end early.
      await cluster.client(...cluster.ids.filter((other) => other !== id)).put('/probe', String(id));
      start(id);
      await site.wait();
    }
  }
  expect(await stop()).toBeGreaterThan(100);
}

it('a rolling restart that `--wait` paces keeps the quorum, and it does not end without a member', async () => {
  await using cleanup = new Cleanup();
  const site = new DrillSite(cleanup);
  await site.serve(3);
  await expectSafeRestart(site, (id) => site.start(id));
  expect(await site.check(...IGNORE_HOST)).toMatchObject({ code: 0, problems: [] });
  await site.cluster.stop([3]);
  const { code, stderr } = await zkl([
    'status',
    '--wait',
    '--timeout',
    '8000',
    '--endpoints',
    site.cluster.members[1]!,
  ]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('still waiting for server 3 to respond')]);
});
