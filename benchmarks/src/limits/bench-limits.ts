import { readFileSync } from 'node:fs';
import nodeTls from 'node:tls';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { until } from '../../../tests/support/until.ts';
import { serverCpuMs, withCluster } from '../bench-cluster.ts';
import { builtSdk } from '../locks/built-sdk.ts';
import { Cleanup } from '../cleanup.ts';
import { takePeakMiB } from '../memory/peak-memory.ts';
import { policyWith } from '../benchmark-policy.ts';
import { SteadyWrites } from '../steady-writes.ts';
import { LOADS, type LoadName, type Scene } from './loads.ts';

/** Options of `bench limits`. */
export interface BenchLimitsOptions {
  readonly only?: readonly LoadName[] | undefined;
  readonly memoryMib: number;
  readonly tls: boolean;
  readonly sessionTimeoutMs: number;
}

type Print = (line: string) => void;

const FILL_MS_MAX = 600_000;
const WRITES_PER_SECOND = 200;

/**
 * Fills each limit of three servers, and kills their leader. Fails if a session or an event is
 * lost, or if a server outgrows the pod. It needs Linux, and 20,000 file descriptors.
 */
export async function benchLimits(options: BenchLimitsOptions, print: Print): Promise<void> {
  // Some hosts prefer P-384, whose handshakes would dominate the CPU time.
  nodeTls.DEFAULT_ECDH_CURVE = 'X25519';
  const { tls, memoryMib } = options;
  // These give a server the limits that it and V8 would derive from a cgroup.
  const NODE_OPTIONS = [
    `--import=data:text/javascript,process.constrainedMemory=()=>${memoryMib * 2 ** 20}`,
    `--max-old-space-size=${Math.floor(memoryMib / 2)}`,
  ].join(' ');
  const policy = tls ? policyWith(2, () => '/') : undefined;
  const settings = { servers: 3, tls, policy, environment: { NODE_OPTIONS, ZKL_ZOOKEEPER_ENABLED: 'true' } };
  for (const name of options.only ?? (Object.keys(LOADS) as LoadName[])) {
    print(`${name}: peak anonymous memory and CPU time of each server`);
    await withCluster(settings, (cluster) => measure(cluster, name, options, print));
  }
}

async function measure(
  cluster: ProcessCluster,
  name: LoadName,
  options: BenchLimitsOptions,
  print: Print,
): Promise<void> {
  await using cleanup = new Cleanup();
  const { createClient } = await builtSdk(cleanup);
  const { endpoints, tls } = cluster;
  const { sessionTimeoutMs } = options;
  const clients: Scene['writer'][] = [];
  const connect: Scene['connect'] = () => {
    const client = createClient({ endpoints, tls, sessionTimeoutMs, timeoutMs: 120_000, logger: false });
    clients.push(client);
    return client;
  };
  cleanup.defer(() => Promise.all(clients.map((client) => client.close())));
  const writer = connect();
  await writer.create('/bench');
  const leader = cluster.member((await cluster.leader()).id);
  await using writes = await SteadyWrites.start(endpoints, WRITES_PER_SECOND, 100, tls);
  const load = LOADS[name]({ cluster, leader: leader.address, connect, writer, sessionTimeoutMs, cleanup });

  const step = async (title: string, work: () => Promise<unknown>): Promise<void> => {
    const [startedMs, before] = [performance.now(), await serverCpuMs(cluster)];
    try {
      await work();
    } finally {
      const after = await serverCpuMs(cluster);
      const cells = cluster.members.map(({ id, pid }) => {
        const [peakMiB, cpuMs] = [takePeakMiB(pid), after.get(id)! - (before.get(id) || 0)];
        if (peakMiB >= options.memoryMib) process.exitCode = 1;
        return (peakMiB === 0 ? '-' : `${peakMiB} MiB ${seconds(cpuMs)}`).padStart(17);
      });
      const pause = `writes paused for ${seconds(writes.takeLongestGapMs())}`;
      print(`  ${title.padEnd(10)}${cells.join('')}   took ${seconds(performance.now() - startedMs)}, ${pause}`);
    }
  };
  const logs = (): string => cluster.members.map(({ logFile }) => readFileSync(logFile, 'utf8')).join('');
  const refusal = (): string | undefined => /has reached ([^,:]+)/.exec(logs())?.[1];

  await step('fill', () => until('a refusal', () => load.grow().then(refusal), FILL_MS_MAX));
  print(`  ${load.size().toLocaleString('en')} reached ${refusal()}`);
  const { id: killed } = await cluster.leader();
  await step('failover', async () => {
    await cluster.kill(killed);
    await load.check();
  });
  await step('restart', async () => {
    await cluster.spawn([killed]);
    const { zxid } = await writer.set('/bench', '');
    await until('all servers to catch up', async () =>
      (await cluster.status()).every(({ status }) => status !== undefined && status.appliedZxid >= zxid),
    );
    await load.check();
  });
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
