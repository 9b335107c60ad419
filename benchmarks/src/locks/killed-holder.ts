import { setTimeout as delay } from 'node:timers/promises';
import { startProgram } from '../../../tests/sdk/start-program.ts';
import type { Sdk } from '../release-sdk.ts';

const PATH = '/locks/killed';

/**
 * Kills so many processes that hold a lock, at each server in turn. Resolves with how long the next
 * one waited after each kill, in milliseconds.
 */
export async function killedHolders(
  { createClient, Lock }: Sdk,
  endpoints: readonly string[],
  count: number,
): Promise<number[]> {
  await using client = createClient({ endpoints });
  const lock = new Lock(await client.session(), PATH);
  const times: number[] = [];
  while (times.length < count) {
    const endpoint = endpoints[times.length % endpoints.length]!;
    await using holder = await startProgram('lock-holder.ts', [
      endpoint,
      PATH,
      '/guarded',
      '60000',
      'ends-with-connection',
    ]);
    await holder.line('held');
    const next = lock.acquire();
    while ((await client.exists(PATH))?.numChildren !== 2) await delay(5);
    const killedAtMs = performance.now();
    holder.signal('SIGKILL');
    const held = await next;
    times.push(performance.now() - killedAtMs);
    await held.release();
  }
  return times;
}
