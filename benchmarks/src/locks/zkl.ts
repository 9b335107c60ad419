import { setTimeout as delay } from 'node:timers/promises';
import type * as sdk from '@zkl/client-sdk';
import type * as recipes from '@zkl/client-sdk/recipes/lock';
import type { Cleanup } from './cleanup.js';
import { CALLERS_MAX, CONTENDERS, type Contestant } from './contestant.js';

/** The SDK of some release. */
export type Sdk = Pick<typeof sdk, 'createClient'> & Pick<typeof recipes, 'Lock'>;

/** Clients that share the callers of one lock. */
const CLIENTS = 4;
const SESSION = { timeoutMs: 30_000 };

/**
 * Locks of zkl: free ones with one client and one session, contended ones with a session for each
 * caller.
 */
export async function zklLocks(
  name: string,
  { createClient, Lock }: Sdk,
  endpoints: readonly string[],
  cleanup: Cleanup,
): Promise<Contestant> {
  const clients = Array.from({ length: CLIENTS }, () => createClient({ endpoints }));
  cleanup.defer(() => Promise.all(clients.map((each) => each.close())));
  const [client] = clients as [sdk.Client];
  const session = await client.session(SESSION);
  const folder = `/locks/${name.replaceAll(/\W+/g, '-')}`;
  const free = Array.from({ length: CALLERS_MAX }, (_, caller) => new Lock(session, `${folder}/${caller}`));
  const sessions = await Promise.all(
    Array.from({ length: CONTENDERS }, (_, caller) => clients[caller % CLIENTS]!.session(SESSION)),
  );
  const contended = sessions.map((own) => new Lock(own, `${folder}/contended`));
  const drain = async (waiters: number): Promise<number> => {
    const path = `${folder}/queue`;
    const gate = await new Lock(session, path).acquire();
    const take = async (own: sdk.Session): Promise<void> => (await new Lock(own, path).acquire()).release();
    const all = Promise.all(Array.from({ length: waiters }, (_, at) => take(sessions[at % CONTENDERS]!)));
    while ((await client.exists(path))?.numChildren !== waiters + 1) await delay(5);
    // Each has looked who is before it.
    await delay(50);
    const beginMs = performance.now();
    await gate.release();
    await all;
    return performance.now() - beginMs;
  };
  await session.create('/plain', null, { ifAbsent: true });
  const twoWrites = async (caller: number): Promise<void> => {
    const { path } = await session.create(`/plain/${caller}-`, null, { mode: 'ephemeralSequential' });
    await session.delete(path);
  };
  return {
    name,
    twoWrites,
    free: async (caller) => (await free[caller]!.acquire()).release(),
    contended: async (caller) => (await contended[caller]!.acquire()).release(),
    drain,
  };
}
