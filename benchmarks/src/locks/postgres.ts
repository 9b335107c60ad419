import { existsSync } from 'node:fs';
import { chmod, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '../../../tests/support/ports.js';
import { run } from '../compare/peers/packages.js';
import { endProcess, startProcess } from '../compare/systems/process.js';
import { CALLERS_MAX, type Contestant, type Surroundings } from './contestant.js';
import { npmClient } from './npm-clients.js';

interface Connection {
  connect(): Promise<void>;
  query(text: string, values: readonly unknown[]): Promise<unknown>;
  end(): Promise<void>;
}
interface Pg {
  readonly Client: new (options: object) => Connection;
}

/** Where Debian puts the servers, each version in a folder. */
const VERSIONS = '/usr/lib/postgresql';
const CONTENDED = 1_000;

/** Advisory locks of Postgres, a connection for each caller. They are in memory alone. */
export async function postgresLocks(surroundings: Surroundings): Promise<Contestant | undefined> {
  const { say, folder, cleanup } = surroundings;
  const versions = existsSync(VERSIONS) ? await readdir(VERSIONS) : [];
  const version = versions.sort((a, b) => Number(b) - Number(a))[0];
  if (version === undefined) return void say('postgresql is not installed: left out');
  const pg = await npmClient<Pg>('pg', '8.16.3', surroundings);
  if (pg === undefined) return undefined;
  const data = join(folder, 'postgres');
  await mkdir(data);
  await chmod(folder, 0o755);
  // It refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  const as = isRoot ? ['--reuid', 'postgres', '--regid', 'postgres', '--clear-groups', '--'] : [];
  if (isRoot) run('chown', ['postgres', data]);
  const program = (name: string): string[] => [...as, join(VERSIONS, version, 'bin', name)];
  const launch = (words: readonly string[]) => ({
    command: isRoot ? 'setpriv' : words[0]!,
    args: words.slice(isRoot ? 0 : 1),
  });
  const init = launch([...program('initdb'), '-D', data, '-A', 'trust', '-U', 'postgres']);
  const made = run(init.command, init.args, '/');
  if (!made.ok) return void say(`Postgres is left out: ${made.words}`);
  const port = await freePort();
  const flags = ['-D', data, '-p', `${port}`, '-h', '127.0.0.1', '-k', '', '-c', `max_connections=${CALLERS_MAX + 8}`];
  const server = startProcess(launch([...program('postgres'), ...flags]), `${data}.log`, 'log');
  cleanup.defer(() => endProcess(server));
  const options = { host: '127.0.0.1', port, user: 'postgres', database: 'postgres' };
  const connections: Connection[] = [];
  for (let tries = 0; connections.length < CALLERS_MAX;) {
    const connection = new pg.Client(options);
    try {
      await connection.connect();
      cleanup.defer(() => connection.end());
      connections.push(connection);
    } catch (error) {
      // It is starting.
      if ((tries += 1) > 100) throw error;
      await delay(100);
    }
  }
  const take = async (caller: number, lock: number): Promise<void> => {
    await connections[caller]!.query('select pg_advisory_lock($1)', [lock]);
    await connections[caller]!.query('select pg_advisory_unlock($1)', [lock]);
  };
  return {
    name: `Postgres ${version}, advisory locks`,
    free: (caller) => take(caller, caller),
    contended: (caller) => take(caller, CONTENDED),
  };
}
