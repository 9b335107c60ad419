import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import type { WorldClient } from '../client.ts';
import { attempt } from './call.ts';

const PARENT = '/ttl';
const ROUNDS_MAX = 12;
/** How much too early a TTL may expire, in addition to the effect of clock drift. */
const GRAIN_MS = 5;

/**
 * Creates znodes with a TTL and renews them with `put`. Checks that none expires early, even if the
 * servers' wall clocks jump.
 */
export async function ttlActor(client: WorldClient): Promise<void> {
  const { random, stopping } = client;
  await attempt(client, () => client.client.create(PARENT, null, { ifAbsent: true }));
  for (let round = 0; round < ROUNDS_MAX && !stopping.signal.aborted; round++) {
    await watchOne(client, `${PARENT}/${client.newValue()}`, random.pick([500, 2_000, 600_000]));
  }
}

async function watchOne(client: WorldClient, path: string, ttlMs: number): Promise<void> {
  const { random, stopping, context } = client;
  let madeAt = client.now;
  const made = await attempt(client, () => client.client.create(path, null, { mode: 'ttl', ttlMs }));
  if (made === undefined) return;
  for (let looks = random.between(1, 8); looks > 0 && !stopping.signal.aborted; looks--) {
    await client.sleep(random.below(random.pick([20, 600])));
    const [askedAt, renews] = [client.now, random.chance(0.3)];
    // Below feature level 8 the put fails, and changes nothing.
    const wasGone = await attempt(client, async () =>
      renews ? (await client.client.put(path, null, { ttlMs })).created : !(await client.client.exists(path)),
    );
    if (renews && wasGone === false) {
      context.count('time to live renewed');
      madeAt = askedAt;
    }
    if (wasGone !== true) continue;
    const livedMs = (client.now - madeAt) / UNITS_PER_MS;
    context.count('time to live over');
    if (livedMs < ttlMs * (1 - 2 * context.settings.skew) - GRAIN_MS) {
      context.violate('ttl-is-lived', `${path} was to live ${ttlMs} ms, and was gone after ${livedMs}`);
    }
    return;
  }
}
