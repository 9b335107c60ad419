import type { Client } from '@zkl/client-sdk';
import type { TestCluster } from '../test-cluster.ts';
import { waitUntil } from '../wait-until.ts';

/**
 * Generates writes and reads for this package's tests until it is stopped. `stop` rejects if a call
 * failed, or if a read did not return the last write.
 */
export async function load(client: Client): Promise<{ readonly stop: () => Promise<number> }> {
  let isOver = false;
  const ids = Array.from({ length: 8 }, (_, at) => at);
  for (const at of ids) await client.create(`/n${at}`, '');
  const worker = async (at: number): Promise<number> => {
    let count = 0;
    for (; !isOver; count += 1) {
      await client.set(`/n${at}`, `${count}`);
      const read = new TextDecoder().decode((await client.get(`/n${at}`)).data ?? undefined);
      if (read !== `${count}`) throw new Error(`/n${at} holds ${read}, but ${count} was written`);
    }
    return count;
  };
  const workers = Promise.all(ids.map(worker));
  // `stop` reports the error.
  workers.catch(() => undefined);
  return {
    stop: async () => {
      isOver = true;
      return (await workers).reduce((sum, count) => sum + count, 0);
    },
  };
}

/** Resolves when all servers have the same state digest. */
export async function whenEqual(cluster: TestCluster): Promise<void> {
  await waitUntil('equal digests', 10_000, () => {
    const [first, ...others] = cluster.servers.map(({ status }) => status);
    return others.every((status) => status?.digest === first?.digest) || undefined;
  });
}
