import { once } from 'node:events';
import { createClient, type NodeClientOptions, type Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { withPartitions } from '@zkl/client-sdk/recipes/partitions';
import type { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';

/** Opens a session of a new client. Its timeout is long enough for a busy machine. */
export function openSession(cleanup: Cleanup, options: NodeClientOptions, timeoutMs = 120_000): Promise<Session> {
  return cleanup.use(createClient(options)).session({ timeoutMs });
}

/** Joins the queue of a lock that is held, and resolves once the session is in it. */
export async function waitInQueue(session: Session, path: string, acquire = () => new Lock(session, path).acquire()) {
  const length = async (): Promise<number> => (await session.get(path)).stat.numChildren;
  const before = await length();
  const acquired = acquire();
  acquired.catch(() => undefined);
  await until(`a waiter for ${path}`, async () => (await length()) > before);
  return { acquired };
}

/**
 * Starts three workers for 12 partitions. The first owns all, and its handlers ignore their signals
 * until the returned function is called.
 */
export async function blockHandover(cleanup: Cleanup, options: NodeClientOptions, path: string): Promise<() => void> {
  const [stop, unblock] = [new AbortController(), new AbortController()];
  const unblocked = once(unblock.signal, 'abort');
  let started = 0;
  const handler = ({ signal }: { readonly signal: AbortSignal }): Promise<unknown> => {
    started += 1;
    return Promise.all([once(signal, 'abort'), unblocked]);
  };
  for (const name of ['worker-1', 'worker-2', 'worker-3']) {
    const client = cleanup.use(createClient({ ...options, name, logger: false }));
    withPartitions(client, path, 12, handler, { signal: stop.signal, onError: () => undefined }).catch(() => undefined);
    await until('an owner of all partitions', () => started >= 12);
  }
  cleanup.add(() => {
    stop.abort();
    unblock.abort();
  });
  return () => unblock.abort();
}
