import { findProgram } from '../compare/peers/packages.js';
import { startRedis } from '../stores/redis-server.js';
import type { Contestant, Surroundings } from './contestant.js';
import { npmClient } from './npm-clients.js';

interface RedisClient {
  disconnect(): void;
}
type Ioredis = new (port: number, host: string) => RedisClient;
interface Redlock {
  acquire(resources: string[], durationMs: number): Promise<{ release(): Promise<unknown> }>;
}
interface RedlockModule {
  readonly default: new (clients: readonly RedisClient[], settings: object) => Redlock;
}

const DURATION_MS = 30_000;

/** redlock on one Redis: with its settings as they come, or with every write on the disk. */
export async function redisLocks(surroundings: Surroundings, isDurable: boolean): Promise<Contestant | undefined> {
  const { say, cleanup } = surroundings;
  if (findProgram('redis-server') === undefined) return void say('redis-server is not installed: left out');
  const Redis = await npmClient<Ioredis>('ioredis', '5.9.2', surroundings);
  const redlock = await npmClient<RedlockModule>('redlock', '5.0.0-beta.2', surroundings);
  if (Redis === undefined || redlock === undefined) return undefined;
  const name = isDurable ? 'redlock, appendfsync always' : 'redlock, Redis as it comes';
  const durable = isDurable ? ['--appendonly', 'yes', '--appendfsync', 'always'] : [];
  const { port } = await startRedis(durable, surroundings);
  const client = new Redis(port, '127.0.0.1');
  cleanup.defer(() => client.disconnect());
  // Who waits for a lock asks for it again and again.
  const locks = new redlock.default([client], { retryCount: -1 });
  const take = async (resource: string): Promise<unknown> => (await locks.acquire([resource], DURATION_MS)).release();
  return { name, free: (caller) => take(`free-${caller}`), contended: () => take('contended') };
}
