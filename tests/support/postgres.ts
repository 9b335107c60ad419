import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory, type Cleanup } from './cleanup.js';

const VERSIONS = '/usr/lib/postgresql';
export const postgresBin = (existsSync(VERSIONS) ? readdirSync(VERSIONS) : [])
  .map((version) => join(VERSIONS, version, 'bin'))
  .find((directory) => existsSync(join(directory, 'initdb')));

export interface Database {
  query(text: string, values?: readonly unknown[]): Promise<{ rowCount: number; rows: { balance: string }[] }>;
}

/** PostgreSQL in single-user mode, with the part of the interface of `pg` that the page uses. */
export async function openDatabase(cleanup: Cleanup, setup: string): Promise<Database> {
  const cwd = await temporaryDirectory(cleanup);
  chmodSync(cwd, 0o777);
  // PostgreSQL refuses to run as root.
  const options = { cwd, encoding: 'utf8', stdio: 'pipe', ...(process.getuid?.() === 0 && { uid: 65_534 }) } as const;
  execFileSync(join(postgresBin!, 'initdb'), ['--no-sync', '--no-locale', '-D', 'data'], options);
  const run = (input: string): string =>
    execFileSync(join(postgresBin!, 'postgres'), ['--single', '-F', '-D', 'data', 'postgres'], { ...options, input });
  run(setup);
  return {
    query: async (text, values = []) => {
      const statement = /^UPDATE (?!.*RETURNING)/.test(text) ? `${text} RETURNING balance` : text;
      const output = run(`PREPARE s AS ${statement}\nEXECUTE s${values.length > 0 ? `(${values.join()})` : ''}\n`);
      const rows = [...output.matchAll(/balance = "(\d+)"/g)].map(([, balance = '']) => ({ balance }));
      return { rowCount: rows.length, rows };
    },
  };
}
