import type { WorldChecker } from '../checker.ts';
import type { WorkerRecord } from '../checker-records.ts';

/**
 * After the faults have ended, every partition that a running worker lists gets one owner, and the
 * partitions become balanced. `oneHolder` checks exclusion and fencing tokens throughout the run.
 *
 * Balanced means that no worker keeps a partition that a worker with two fewer could take.
 */
export function partitionsAreShared(): WorldChecker {
  const workers: WorkerRecord[] = [];
  return {
    onWorker: (worker) => void workers.push(worker),
    pending: () => {
      const running = workers.filter(({ isRunning }) => isRunning());
      for (const { name, accepts, owned, mayBeFailing } of running) {
        for (const partition of accepts) {
          const [owner, ...others] = running.filter((worker) => worker.owned.has(partition));
          if (owner === undefined) return `partition ${partition} has no owner`;
          if (others.length > 0) return `partition ${partition} has ${1 + others.length} owners`;
          if (owner.owned.size - owned.size > 1 && !mayBeFailing())
            return `${owner.name} owns ${owner.owned.size} partitions, and ${name} only ${owned.size}`;
        }
      }
      return undefined;
    },
  };
}
