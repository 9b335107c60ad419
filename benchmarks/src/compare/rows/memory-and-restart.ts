import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { fill, numberOf, untilAborted, withServers } from '../bench.ts';
import { Cluster } from '../systems/cluster.ts';
import { flushDisk } from '../systems/flush-disk.ts';
import type { RowGroup } from './row-group.ts';

const SETTLE_MS = 3_000;

/** The resident memory of the largest server, with many znodes. */
export const memory: RowGroup = {
  name: 'memory',
  measure: (bench, system, record) =>
    withServers(bench, system, async (cluster) => {
      const filled = await fill(bench, cluster, { op: 'create', count: bench.settings.znodes });
      await delay(SETTLE_MS);
      const resident = [...(await cluster.usage()).values()].map(({ residentBytes }) => residentBytes / 1e6);
      record('memory', { residentMb: Math.max(...resident), fillSeconds: numberOf(filled, 'ms') / 1_000 });
    }),
};

/**
 * After kill -9 of all servers: the time from starting them until they serve. Every round starts
 * from a copy of the same files, because a server may write a snapshot when it starts.
 */
export const restart: RowGroup = {
  name: 'restart',
  async measure(bench, system, record) {
    const start = (): Promise<Cluster> => Cluster.start(bench.toolbox.servers(system), bench.settings.servers);
    await bench.filled.use(system, start, async (cluster, isNew) => {
      if (isNew) await fill(bench, cluster, { op: 'set', count: bench.settings.entries });
      await killAll(cluster);
      for (const id of cluster.ids) {
        const directory = cluster.folderOf(id);
        if (isNew) await copy(directory, `${directory}.saved`);
        await cluster.wipe(id);
        await copy(`${directory}.saved`, directory);
      }
      await flushDisk();
      const startedMs = performance.now();
      await cluster.startServers();
      await untilAborted(bench.signal, cluster.ready());
      record('restart', { allMs: performance.now() - startedMs });
      await killAll(cluster);
    });
  },
};

async function killAll(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.ids.map((id) => cluster.signal(id, 'SIGKILL')));
}

/** Unlike `fs.cp`, this copies sockets and keeps preallocated logs sparse. */
async function copy(from: string, to: string): Promise<void> {
  await promisify(execFile)('cp', ['--archive', from, to]);
}
