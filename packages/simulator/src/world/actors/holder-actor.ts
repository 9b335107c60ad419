import { isZklError, withLock, type Session } from '@zkl/client-sdk';
import type { WorldClient } from '../client.ts';
import { openSession } from './session-actor.ts';

/** On a client's slow link, the largest value delays several heartbeats. */
const VALUE_BYTES_MAX = 8_000;

/** Keeps each session for as long as it lasts, and uses it in the ways that affect its deadline. */
export async function holderActor(client: WorldClient, timeoutMs: number): Promise<void> {
  while (!client.stopping.signal.aborted) {
    const session = await openSession(client, timeoutMs);
    if (session === undefined) continue;
    await use(client, session);
    await session.close();
  }
}

async function use(client: WorldClient, session: Session): Promise<void> {
  const { stopping, random, context } = client;
  const path = `/holder-${session.id}`;
  const owner = { session: () => Promise.resolve(session) };
  let count = 0;
  // The checker of exactly-once takes two equal values for a repeated write.
  const nextValue = (): string => `${path}:${count++}`.padEnd(random.below(VALUE_BYTES_MAX), '.');
  while (!session.signal.aborted && !stopping.signal.aborted) {
    try {
      // `withLock` sends a heartbeat of its own, and the regular ones wait behind a large value.
      if (random.chance(0.4)) await withLock(owner, path, () => context.count('held'), { signal: session.signal });
      else await session.put(`${path}-value`, nextValue());
    } catch (error) {
      if (!isZklError(error)) throw error;
    }
    await client.sleep(random.below(session.timeoutMs / 2));
  }
}
