import { findPostgres, startPostgres } from '../stores/postgres-server.ts';
import type { Surroundings } from '../stores/surroundings.ts';
import { CALLERS_MAX, type Contestant } from './contestant.ts';
import { npmClient } from './npm-clients.ts';

interface Connection {
  connect(): Promise<void>;
  query(text: string, values: readonly unknown[]): Promise<unknown>;
  end(): Promise<void>;
}
interface Pg {
  readonly Client: new (options: object) => Connection;
}

/** Advisory locks of Postgres, a connection for each caller. They are in memory alone. */
export async function postgresLocks(surroundings: Surroundings): Promise<Contestant | undefined> {
  const { say, cleanup } = surroundings;
  const version = findPostgres();
  if (version === undefined) return void say('postgresql is not installed: left out');
  const pg = await npmClient<Pg>('pg', '8.16.3', surroundings);
  if (pg === undefined) return undefined;
  const { port } = await startPostgres(version, surroundings);
  const options = { host: '127.0.0.1', port, user: 'postgres', database: 'postgres' };
  const connections: Connection[] = [];
  while (connections.length < CALLERS_MAX) {
    const connection = new pg.Client(options);
    await connection.connect();
    cleanup.defer(() => connection.end());
    connections.push(connection);
  }
  const withLock = async (lock: number, work: () => void, caller: number): Promise<void> => {
    await connections[caller]!.query('select pg_advisory_lock($1)', [lock]);
    work();
    await connections[caller]!.query('select pg_advisory_unlock($1)', [lock]);
  };
  return { name: `Postgres ${version}, advisory locks`, canWait: true, withLock };
}
