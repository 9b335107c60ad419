import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from '@zkl/client-sdk';
import { fencedGet, fencedSet } from '@zkl/client-sdk/recipes/fencing';
import { withPartitions, type OwnedPartition } from '@zkl/client-sdk/recipes/partitions';

/** A worker process. It consumes the partitions that it receives, until it is stopped. */
const [root = '', name = ''] = process.argv.slice(2);
await using client = createClient({ endpoints: (process.env.ZKL_ENDPOINTS ?? '').split(',') });
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => void client.close());
}

await withPartitions(client, `${root}/group`, 6, consume, { data: name, sessionTimeoutMs: 3_000 });

/** Continues at the offset that the partition's previous owner has saved. */
async function consume({ partition, signal, token }: OwnedPartition<number>): Promise<void> {
  const path = `${root}/offset-${partition}`;
  let offset = Number((await fencedGet(client, path, token)).text());
  process.send?.(partition);
  for (;;) {
    signal.throwIfAborted();
    await delay(100); // stands for the processing of one message
    // Rejected once a later owner has read, so a frozen worker cannot overwrite its progress.
    await fencedSet(client, path, String(++offset), token);
  }
}
