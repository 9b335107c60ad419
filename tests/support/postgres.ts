import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { temporaryDirectory, type Cleanup } from './cleanup.ts';
import { until } from './until.ts';

/** Where Debian installs PostgreSQL, and where `.ci/install-programs` unpacks it. */
const ROOTS = ['/usr/lib/postgresql', '/opt/zkl-test-applications/usr/lib/postgresql'];
export const postgresBin = ROOTS.filter((root) => existsSync(root))
  .flatMap((root) => readdirSync(root).map((version) => join(root, version, 'bin')))
  .find((directory) => existsSync(join(directory, 'initdb')));

/** The part of a `Pool` of `pg` that tests use. */
export interface Database {
  readonly totalCount: number;
  readonly options: { host: string; max: number; connectionTimeoutMillis?: number | undefined };
  connect(): Promise<Pick<Database, 'query'> & { release(): void }>;
  end(): Promise<void>;
  query(text: string, values?: readonly unknown[]): Promise<{ rowCount: number; rows: { balance: string }[] }>;
}

/** Starts PostgreSQL on a Unix socket in a temporary directory, and runs `setup` in it. */
export async function openDatabase(cleanup: Cleanup, setup: string): Promise<Database> {
  const cwd = await temporaryDirectory(cleanup);
  chmodSync(cwd, 0o777);
  // PostgreSQL refuses to run as root.
  const options = { cwd, encoding: 'utf8', stdio: 'pipe', ...(process.getuid?.() === 0 && { uid: 65_534 }) } as const;
  execFileSync(join(postgresBin!, 'initdb'), ['--no-sync', '--no-locale', '-U', 'postgres', '-D', 'data'], options);
  const flags = ['-F', '-D', 'data', '-h', '', '-k', cwd, '-p', '5432'];
  const server = spawn(join(postgresBin!, 'postgres'), flags, { ...options, stdio: 'ignore' });
  const exited = once(server, 'exit');
  cleanup.add(() => (server.kill(), exited));
  const { Pool } = createRequire(import.meta.url)('pg') as { Pool: new (options: object) => Database };
  const pool = new Pool({ host: cwd, port: 5432, user: 'postgres', database: 'postgres' });
  cleanup.add(() => pool.end());
  await until(() => pool.query('SELECT').then(Boolean, () => false));
  await pool.query(setup);
  return pool;
}
