import { setTimeout as delay } from 'node:timers/promises';
import type { Cleanup } from '../cleanup.ts';
import type { Sdk } from '../release-sdk.ts';
import { CALLERS_MAX, INSTANCES, PERMITS, type AcquirePermit, type Contestant } from './contestant.ts';

/** `withLock` with its defaults. All callers share one client, as with redlock and etcd3. */
export async function zklLocks(
  name: string,
  { createClient, Lock, Semaphore, withLock }: Sdk,
  endpoints: readonly string[],
  cleanup: Cleanup,
): Promise<Contestant> {
  const client = createClient({ endpoints });
  cleanup.defer(() => client.close());
  const drain = async (waiters: number): Promise<number> => {
    const path = '/locks/queue';
    await using session = await client.session();
    const gate = await new Lock(session, path).acquire();
    const all = Promise.all(Array.from({ length: waiters }, () => withLock(client, path, () => {})));
    while ((await client.exists(path))?.numChildren !== waiters + 1) await delay(5);
    // Each has looked who is before it.
    await delay(50);
    const beginMs = performance.now();
    await gate.release();
    await all;
    return performance.now() - beginMs;
  };
  await Promise.all(Array.from({ length: CALLERS_MAX }, (_, key) => client.create(`/plain-${key}`, null)));
  const session = await client.session();
  const transactions = async (lock: number): Promise<unknown> => {
    const parent = `/plain-${lock}`;
    const join = session.transaction().exists(parent).create(`${parent}/lock-`, null, { mode: 'ephemeralSequential' });
    const { results, zxid } = await join.commit();
    const { path } = results[1] as { readonly path: string };
    return await session.transaction().when(path, { czxid: zxid }).delete(path).commit();
  };
  const openSemaphore = async (): Promise<AcquirePermit> => {
    const clients = Array.from({ length: INSTANCES }, () => createClient({ endpoints }));
    cleanup.defer(() => Promise.all(clients.map((each) => each.close())));
    const sessions = await Promise.all(clients.map((each) => each.session()));
    return (instance) => new Semaphore(sessions[instance]!, '/limit', PERMITS).acquire();
  };
  return {
    name,
    canWait: true,
    withLock: (lock, work) => withLock(client, `/locks/${lock}`, work),
    write: (key) => client.set(`/plain-${key}`, 'value'),
    transactions,
    drain,
    openSemaphore,
  };
}
