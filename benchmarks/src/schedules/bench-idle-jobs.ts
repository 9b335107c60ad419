import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, schedule, Schedules, type Client } from '@zkl/client-sdk';
import { serverCpuMs, withCluster } from '../bench-cluster.ts';
import { median } from '../latencies.ts';

type ProcessCluster = Parameters<typeof serverCpuMs>[0];

const INSTANCES = 3;

/** How punctual a schedule is, and what idle ones cost. */
export async function benchIdleJobs(
  { seconds }: { readonly seconds: number },
  print: (line: string) => void,
): Promise<void> {
  await withCluster({ servers: 3 }, async (cluster) => {
    const delaysMs = await measureDelays(cluster, seconds);
    print(`start after the scheduled time: median ${median(delaysMs)} ms, at most ${Math.max(...delaysMs)} ms`);
    print(`| idle jobs | start, ms | in ${seconds} s: writes | calls | CPU of instances, ms | of servers, ms |`);
    for (const count of [100, 1_000])
      print(`| ${[count, ...(await measureIdle(cluster, count, seconds))].join(' | ')} |`);
  });
}

function connect({ endpoints }: ProcessCluster, onCall: () => void = () => undefined): Client[] {
  const startSpan = (): never => {
    onCall();
    throw new Error('The call is only counted');
  };
  return Array.from({ length: INSTANCES }, () =>
    createClient({ endpoints, logger: false, telemetry: { tracer: { startSpan } } }),
  );
}

async function measureDelays(cluster: ProcessCluster, runs: number): Promise<number[]> {
  const clients = connect(cluster);
  const delaysMs: number[] = [];
  for (const client of clients)
    schedule(client, 'punctual', { cron: '* * * * * *' }, (run) =>
      delaysMs.push(Date.now() - run.scheduledAt.getTime()),
    );
  while (delaysMs.length < runs) await sleep(100);
  await Promise.all(clients.map((client) => client.close()));
  return delaysMs;
}

async function measureIdle(cluster: ProcessCluster, count: number, seconds: number): Promise<number[]> {
  let calls = 0;
  const clients = connect(cluster, () => (calls += 1));
  await using observer = createClient({ endpoints: cluster.endpoints });
  const options = { cron: '0 0 29 2 *', path: `/idle-${count}` };
  const startMs = performance.now();
  const names = Array.from({ length: count }, (_, index) => `job-${index}`);
  await Promise.all(
    clients.flatMap((client) => names.map((name) => schedule(client, name, options, () => undefined).ready)),
  );
  while ((await new Schedules(observer, options.path).list()).some(({ nextAt }) => nextAt === undefined))
    await sleep(10);
  const startedMs = performance.now() - startMs;
  // V8 collects the garbage of the start once the process has been idle for a while.
  await sleep(30_000);
  const totals = async (): Promise<number[]> => {
    const { user, system } = process.cpuUsage();
    const serversMs = [...(await serverCpuMs(cluster)).values()].reduce((sum, ms) => sum + ms);
    return [Number((await observer.get('/')).zxid), calls, (user + system) / 1_000, serversMs];
  };
  const before = await totals();
  await sleep(seconds * 1_000);
  const used = (await totals()).map((total, index) => total - before[index]!);
  await Promise.all(clients.map((client) => client.close()));
  return [startedMs, ...used].map(Math.round);
}
