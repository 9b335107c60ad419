import { requests } from '@zkl/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { NEVER_MS } from '../../support/until.ts';
import { openSession } from '../harness.ts';
import { hasApplications } from './application.ts';
import { SCOPE_PATH, startPatroni, type Patroni } from './patroni.ts';

const IDS = [1, 2, 3];
const FLAGS = ['--zookeeper-enabled'];

function untilResult(member: Patroni, statement: string, result: string): Promise<boolean> {
  return member.application.until(`${statement} to be ${result}`, async () => (await member.sql(statement)) === result);
}

describe.skipIf(!hasApplications)('Patroni with PostgreSQL', { timeout: NEVER_MS }, () => {
  it('Patroni demotes no primary when zkl servers are killed, and replaces a killed primary', async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, IDS.length);
    await cluster.serve(IDS, ...FLAGS);
    const hosts = Object.values(cluster.members);
    const connectTo = async (id: number) => (await openSession(cleanup, cluster.members[id]!)).client;
    const readLock = async (id: number) => {
      const client = await connectTo(id);
      const { data, stat } = await client.call(requests.getData(`${SCOPE_PATH}/leader`));
      return { holder: String(data), czxid: stat.czxid, session: stat.ephemeralOwner };
    };

    const primary = await startPatroni(cleanup, 'first', hosts);
    await primary.application.until('the leader lock', () =>
      Promise.resolve(/the leader with the lock/.test(primary.application.output)),
    );
    const standby = await startPatroni(cleanup, 'second', hosts);
    await primary.sql('CREATE TABLE kills (server int)');
    await untilResult(standby, 'SELECT count(*) FROM kills', '0');
    const lock = await readLock(1);
    expect(lock.holder).toBe('first');
    const startTime = await primary.sql('SELECT pg_postmaster_start_time()');

    // Kill the leader first. Killing the others too makes sure that each Patroni loses its
    // connection.
    const leaderId = await cluster.untilLeader();
    for (const id of [leaderId, ...IDS.filter((other) => other !== leaderId)]) {
      const survivor = (id % IDS.length) + 1;
      await cluster.stop([id], 'SIGKILL');
      await primary.sql(`INSERT INTO kills VALUES (${id})`);
      const position = Number(await primary.sql("SELECT pg_current_wal_lsn() - '0/0'"));
      const client = await connectTo(survivor);
      for (const name of ['first', 'second']) {
        await primary.application.until(`${name} to publish its WAL position without server ${id}`, async () => {
          const { data } = await client.call(requests.getData(`${SCOPE_PATH}/members/${name}`));
          return (JSON.parse(String(data)) as { xlog_location: number }).xlog_location >= position;
        });
      }
      expect(await readLock(survivor)).toEqual(lock);
      await cluster.serve([id], ...FLAGS);
    }
    expect(primary.application.output).not.toMatch(/demot/i);
    expect(await primary.sql('SELECT pg_postmaster_start_time()')).toBe(startTime);
    expect(await standby.sql('SELECT pg_is_in_recovery()')).toBe('t');

    await primary.kill();
    await untilResult(standby, 'SELECT pg_is_in_recovery()', 'f');
    expect((await readLock(1)).holder).toBe('second');
    await standby.sql('INSERT INTO kills VALUES (0)');
    expect(await standby.sql("SELECT string_agg(server::text, ' ' ORDER BY server) FROM kills")).toBe('0 1 2 3');
  });
});
