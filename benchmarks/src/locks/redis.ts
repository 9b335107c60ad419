import { findProgram } from '../compare/peers/packages.js';
import { startRedis } from '../stores/redis-server.js';
import type { Contestant, Surroundings } from './contestant.js';
import { npmClient } from './npm-clients.js';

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
  return {
    name,
    canWait: true,
    withLock: (lock, work) => locks.using([`lock-${lock}`], DURATION_MS, work),
    write: isDurable ? (key) => client.set(`plain-${key}`, 'value') : undefined,
  };
}
