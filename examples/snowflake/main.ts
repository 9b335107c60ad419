import { createClient } from '@zkl/client-sdk';
import { openCluster } from './cluster.ts';
import { withWorkerId, type Worker } from './snowflake.ts';

await using cluster = await openCluster();
await using a = createClient({ endpoints: cluster.endpoints });
await using b = createClient({ endpoints: cluster.endpoints });
const { path: root } = await a.create('/snowflake-', null, { sequential: true });

async function printId(name: string, { workerId, nextId }: Worker): Promise<void> {
  console.log(`${name} is worker ${workerId}: ${await nextId()}`);
}

await withWorkerId(a, root, async (first) => {
  await printId('a', first);
  await withWorkerId(b, root, (second) => printId('b', second));
});
await withWorkerId(b, root, (third) => printId('b', third));
await a.deleteRecursive(root);
