import { findProgram } from '../compare/peers/packages.ts';
import { startRedis } from '../stores/redis-server.ts';
import type { Surroundings } from '../stores/surroundings.ts';
import { INSTANCES, PERMITS, type AcquirePermit, type Contestant } from './contestant.ts';
import { npmClient } from './npm-clients.ts';

interface RedisClient {
  set(key: string, value: string): Promise<unknown>;
  disconnect(): void;
}
type Ioredis = new (port: number, host: string) => RedisClient;
interface Redlock {
  using(resources: string[], durationMs: number, work: () => void): Promise<void>;
}
interface RedlockModule {
  readonly default: new (clients: readonly RedisClient[], settings: object) => Redlock;
}
interface SemaphoreModule {
  readonly Semaphore: new (
    client: RedisClient,
    key: string,
    limit: number,
    options: object,
  ) => { acquire(): Promise<void>; release(): Promise<void> };
}

const DURATION_MS = 30_000;
/** The name of the contestant with `appendfsync always`. */
export const DURABLE_REDLOCK = 'redlock, durable Redis';

/** redlock on one Redis: with its settings as they come, or with every write on the disk. */
export async function redisLocks(surroundings: Surroundings, isDurable: boolean): Promise<Contestant | undefined> {
  const { say, cleanup } = surroundings;
  if (findProgram('redis-server') === undefined) return void say('redis-server is not installed: left out');
  const Redis = await npmClient<Ioredis>('ioredis', '5.9.2', surroundings);
  const redlock = await npmClient<RedlockModule>('redlock', '5.0.0-beta.2', surroundings);
  if (Redis === undefined || redlock === undefined) return undefined;
  const name = isDurable ? DURABLE_REDLOCK : 'redlock, default Redis';
  const durable = isDurable ? ['--appendonly', 'yes', '--appendfsync', 'always'] : [];
  const { port } = await startRedis(durable, surroundings);
  const client = new Redis(port, '127.0.0.1');
  cleanup.defer(() => client.disconnect());
  // Who waits for a lock asks for it again and again.
  const locks = new redlock.default([client], { retryCount: -1 });
  const openSemaphore = async (): Promise<AcquirePermit> => {
    const found = await npmClient<SemaphoreModule>('redis-semaphore', '5.6.2', surroundings);
    if (found === undefined) throw new Error('Install redis-semaphore, or leave out the Redis peers');
    const clients = Array.from({ length: INSTANCES }, () => new Redis(port, '127.0.0.1'));
    cleanup.defer(() => clients.forEach((each) => each.disconnect()));
    return async (instance) => {
      const permit = new found.Semaphore(clients[instance]!, 'limit', PERMITS, { acquireTimeout: 3_600_000 });
      await permit.acquire();
      return permit;
    };
  };
  return {
    name,
    canWait: true,
    withLock: (lock, work) => locks.using([`lock-${lock}`], DURATION_MS, work),
    write: isDurable ? (key) => client.set(`plain-${key}`, 'value') : undefined,
    openSemaphore,
  };
}
