import { execFile } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../../tests/support/ports.ts';
import type { Launch } from '../compare/systems/system.ts';
import type { Surroundings } from './surroundings.ts';
import { StoreServer } from './store-server.ts';

/** Debian installs each major version in a subdirectory. */
const VERSIONS = '/usr/lib/postgresql';
const execute = promisify(execFile);

/** The newest major version that is installed. */
export function findPostgres(): string | undefined {
  const versions = existsSync(VERSIONS) ? readdirSync(VERSIONS) : [];
  return versions.sort((a, b) => Number(b) - Number(a))[0];
}

/** Starts a new database with default settings. The user `postgres` needs no password. */
export async function startPostgres(
  version: string,
  { folder, cleanup }: Pick<Surroundings, 'folder' | 'cleanup'>,
): Promise<StoreServer> {
  const data = join(folder, 'postgres');
  await mkdir(data);
  await chmod(folder, 0o755);
  // Postgres refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) await execute('chown', ['postgres', data]);
  const launch = (name: string, args: readonly string[]): Launch => {
    const command = join(VERSIONS, version, 'bin', name);
    const user = ['--reuid', 'postgres', '--regid', 'postgres', '--clear-groups'];
    return isRoot ? { command: 'setpriv', args: [...user, '--', command, ...args] } : { command, args };
  };
  const init = launch('initdb', ['-D', data, '-A', 'trust', '-U', 'postgres', '-E', 'UTF8', '--no-locale']);
  await execute(init.command, init.args, { cwd: '/' });
  const port = await freePort();
  const flags = ['-D', data, '-p', `${port}`, '-h', '127.0.0.1', '-k', ''];
  const server = new StoreServer(port, launch('postgres', flags), `${data}.log`);
  cleanup.defer(() => server.stop());
  await server.start();
  return server;
}
