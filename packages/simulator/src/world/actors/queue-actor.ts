import { enqueue } from '@zkl/client-sdk/recipes/queue';
import type { WorldClient } from '../client.ts';
import { attempt } from './call.ts';

const ROUNDS_MAX = 10;
/** Few paths, so that clients and the leader's cleanup create and delete the same containers. */
const QUEUES = ['/queues/a', '/queues/b/c'];

/**
 * Pipelines items into queues, and empties those. Each item has a unique value, so the checkers
 * notice one that is stored twice, also if its write is resent across a raise of the feature level.
 */
export async function queueActor(client: WorldClient): Promise<void> {
  const { random, client: calls } = client;
  for (let round = 0; round < ROUNDS_MAX && !client.stopping.signal.aborted; round++) {
    await client.sleep(1 + random.below(4 * client.context.settings.thinkMs));
    const path = random.pick(QUEUES);
    const values = Array.from({ length: random.between(1, 3) }, () => client.newValue());
    await Promise.all(values.map((value) => attempt(client, () => enqueue(calls, path, value))));
    await attempt(client, async () => {
      const parent = await calls.exists(`${path}/items`);
      for await (const { name, stat } of calls.children(`${path}/items`, { withStat: true })) {
        if (stat?.czxid === parent?.czxid) client.context.count('item created with its parent');
        await calls.delete(`${path}/items/${name}`);
      }
    });
  }
}
