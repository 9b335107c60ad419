// One member of a Patroni cluster: the Patroni process and the PostgreSQL server that it manages.
import { execFile } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Cleanup } from '../../support/cleanup.ts';
import { freePort } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { Application, applicationDirectory, APPLICATIONS } from './application.ts';

/** The parent of Patroni's znodes. */
export const SCOPE_PATH = '/service/test';
const PASSWORD = 'the password of this test';

export interface Patroni {
  readonly application: Application;
  /** Runs SQL with `psql`, and resolves with its output. */
  sql(statement: string): Promise<string>;
  /** Kills Patroni and PostgreSQL, as a failure of their machine would. */
  kill(): Promise<void>;
}

/** Starts a member without waiting for it. The first member bootstraps the cluster. */
export async function startPatroni(cleanup: Cleanup, name: string, hosts: readonly string[]): Promise<Patroni> {
  const directory = await applicationDirectory(cleanup);
  const versions = `${APPLICATIONS}/usr/lib/postgresql`;
  const binaries = join(versions, readdirSync(versions)[0]!, 'bin');
  const [port, restPort] = [await freePort(), await freePort()];
  const addresses = (at: number) => ({ listen: `127.0.0.1:${at}`, connect_address: `127.0.0.1:${at}` });
  const config = {
    scope: 'test',
    name,
    zookeeper: { hosts },
    restapi: addresses(restPort),
    watchdog: { mode: 'off' },
    bootstrap: {
      // These values are in seconds. `ttl` is the session timeout, which newer versions require to
      // be 20 or more.
      dcs: { ttl: 20, loop_wait: 1, retry_timeout: 9 },
      initdb: ['no-sync'],
    },
    postgresql: {
      ...addresses(port),
      bin_dir: binaries,
      data_dir: join(directory, 'data'),
      pgpass: join(directory, 'pgpass'),
      authentication: {
        superuser: { username: 'postgres', password: PASSWORD },
        replication: { username: 'replicator', password: PASSWORD },
      },
      pg_hba: ['host all all 127.0.0.1/32 md5', 'host replication all 127.0.0.1/32 md5'],
      basebackup: ['no-sync', { checkpoint: 'fast' }],
      parameters: { unix_socket_directories: '', shared_buffers: '16MB', fsync: 'off', jit: 'off' },
    },
  };
  // Patroni reads YAML, of which JSON is a subset.
  await writeFile(join(directory, 'patroni.yml'), JSON.stringify(config), { mode: 0o644 });
  const application = new Application(cleanup, directory, [`${APPLICATIONS}/usr/bin/patroni`, 'patroni.yml'], {
    PYTHONPATH: `${APPLICATIONS}/usr/lib/python3/dist-packages`,
  });
  const kill = async (): Promise<void> => {
    await application.kill();
    await stopPostgres(join(directory, 'data', 'postmaster.pid'));
  };
  cleanup.add(kill);
  const sql = async (statement: string): Promise<string> => {
    const args = ['-XAt', '-h', '127.0.0.1', '-p', `${port}`, '-U', 'postgres', '-c', statement];
    const { stdout } = await promisify(execFile)(join(binaries, 'psql'), args, { env: { PGPASSWORD: PASSWORD } });
    return stdout.trim();
  };
  return { application, sql, kill };
}

/**
 * PostgreSQL outlives Patroni. SIGQUIT stops it without a checkpoint, as a crash would, but unlike
 * SIGKILL leaves no backends and no shared memory behind.
 */
async function stopPostgres(pidFile: string): Promise<void> {
  const pid = Number.parseInt(await readFile(pidFile, 'utf8').catch(() => ''), 10);
  if (!(pid > 0) || !existsSync(`/proc/${pid}`)) return;
  process.kill(pid, 'SIGQUIT');
  await until('PostgreSQL to stop', () => !existsSync(pidFile));
}
