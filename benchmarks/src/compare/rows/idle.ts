import { setTimeout as delay } from 'node:timers/promises';
import { withGenerator, withServers } from '../bench.ts';
import type { Generator } from '../generators/generator.ts';
import type { Cluster } from '../systems/cluster.ts';
import type { Usage } from '../systems/usage.ts';
import type { RowGroup } from './row-group.ts';

const SESSION_TIMEOUT_MS = 10_000;
const SETTLE_MS = 5_000;
/** Covers a whole number of keep-alive intervals. */
const OBSERVE_MS = SESSION_TIMEOUT_MS;

/** What idle sessions cost all servers together. Each session has its own connection. */
export const idle: RowGroup = {
  name: 'idle',
  measure: (bench, system, record) =>
    withServers(bench, system, async (cluster) => {
      const { sessions } = bench.settings;
      const before = await observe(cluster);
      const args = { mode: 'idle', system, connections: 0, sessions, 'timeout-ms': SESSION_TIMEOUT_MS };
      // ZooKeeper's Java client needs two threads per session, so the Go generator replaces it.
      const launch = system === 'zookeeper' ? bench.toolbox.foreignLoad : undefined;
      const startedMs = performance.now();
      const measure = async (generator: Generator): Promise<void> => {
        await generator.next('ready');
        const openSeconds = (performance.now() - startedMs) / 1_000;
        await delay(SETTLE_MS);
        const after = await observe(cluster);
        record('idle', {
          kbEach: (after.residentBytes - before.residentBytes) / 1_000 / sessions,
          cpuPercent: after.cpuPercent - before.cpuPercent,
          openSeconds,
        });
      };
      await withGenerator(bench, cluster, args, measure, { launch, to: 'all' });
    }),
};

async function observe(cluster: Cluster): Promise<{ cpuPercent: number; residentBytes: number }> {
  const total = async (name: keyof Usage): Promise<number> =>
    [...(await cluster.usage()).values()].reduce((sum, usage) => sum + usage[name], 0);
  const cpuBeforeMs = await total('cpuMs');
  await delay(OBSERVE_MS);
  return {
    cpuPercent: (((await total('cpuMs')) - cpuBeforeMs) / OBSERVE_MS) * 100,
    residentBytes: await total('residentBytes'),
  };
}
