import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, type Client } from '@zkl/client-sdk';
import { serverCpuMs, withCluster } from './bench-cluster.ts';
import { EventLoopProbe } from './event-loop-probe.ts';

const SCRAPE_INTERVAL_MS = 15_000;
const INSTANCES = 3;
const CONCURRENT_WRITES = 100;

/** What scrapes cost a leader whose jobs have full records. The first loads the client's code. */
export async function benchJobMetrics(
  { jobs, scrapes }: { readonly jobs: number; readonly scrapes: number },
  print: (line: string) => void,
): Promise<void> {
  using probe = new EventLoopProbe();
  await withCluster({ servers: 1, environment: probe.environment }, async (cluster) => {
    await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    await storeJobs(client, jobs);
    const url = new URL('/metrics', cluster.endpoints[0]!.replace(/^(\w+:\/\/)?/, 'http://'));
    const cpuMs = async (): Promise<number> => (await serverCpuMs(cluster)).get(1)!;
    await sleep(SCRAPE_INTERVAL_MS);
    print('| scrape | jobs counted | response, ms | CPU of the server, ms | longest turn, ms of CPU |');
    for (let scrape = 1; scrape <= scrapes; scrape++) {
      await probe.reset(cluster);
      const [beforeMs, startMs] = [await cpuMs(), performance.now()];
      const text = await (await fetch(url)).text();
      const responseMs = performance.now() - startMs;
      // A count that is late continues after the response.
      await sleep(SCRAPE_INTERVAL_MS);
      const figures = [responseMs, (await cpuMs()) - beforeMs, probe.longestMs(cluster)].map(Math.round);
      print(`| ${[scrape, /^zkl_jobs\{.* (\d+)$/m.exec(text)?.[1] ?? 'none yet', ...figures].join(' | ')} |`);
    }
  });
}

/** Each job has 20 failures with the longest error that a record keeps. */
async function storeJobs(client: Client, count: number): Promise<void> {
  const expression = { cron: '0 3 * * *', timeZone: 'UTC' };
  const plannedAt = Date.now();
  const runs = Array.from({ length: 20 }, (_, day) => {
    const scheduledAt = plannedAt - (20 - day) * 86_400_000;
    const attempt = { instance: 'billing-1', startedAt: scheduledAt, durationMs: 1_234, error: 'e'.repeat(500) };
    return { scheduledAt, attempts: 3, outcome: 'failed', ...attempt };
  });
  const record = JSON.stringify({ format: 1, ...expression, plannedAt, nextAt: plannedAt + 86_400_000, runs });
  const instance = JSON.stringify({ name: 'billing-1', ...expression });
  const session = await client.session({ timeoutMs: 30_000 });
  await client.create('/schedules');
  const store = (path: string): Promise<unknown> => {
    const steps = session.transaction().create(path, record);
    steps.create(`${path}/runners`, 'schedule').create(`${path}/instances`, null);
    for (let at = 0; at < INSTANCES; at++) {
      steps.create(`${path}/instances/instance-`, instance, { mode: 'ephemeralSequential' });
      steps.create(`${path}/runners/lock-`, 'billing-1', { mode: 'ephemeralSequential' });
    }
    return steps.commit();
  };
  const paths = Array.from({ length: count }, (_, index) => `/schedules/job-${index}`);
  while (paths.length > 0) await Promise.all(paths.splice(0, CONCURRENT_WRITES).map(store));
}
