import { setTimeout as delay } from 'node:timers/promises';
import { ERROR, requests } from '@zkl/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { endOf, zklServer } from '../../support/server-process.ts';
import { NEVER_MS } from '../../support/until.ts';
import { openSession } from '../harness.ts';
import { hasZooKeeper, startZooKeeper } from '../real-zookeeper.ts';
import { hasApplications } from './application.ts';
import { IDENTITY, startClickHouse, type ClickHouse } from './clickhouse.ts';

const IDS = [1, 2, 3];
const FLAGS = ['--zookeeper-enabled'];
const TABLE_PATH = '/clickhouse/events';
/** The pause between inserts. It only keeps the load light; no assertion depends on it. */
const INSERT_PAUSE_MS = 100;

/**
 * Inserts the rows 1, 2, 3 and so on into one replica, and retries each until it is acknowledged.
 * ClickHouse deduplicates a retry by the hash of its block, which it keeps in ZooKeeper.
 */
class Inserter {
  acknowledged = 0;
  failures = 0;
  /** Whether the connection was lost while ClickHouse committed an insert. */
  hadUnknownOutcome = false;
  readonly replica: ClickHouse;
  readonly #number: number;
  readonly #running: Promise<void>;
  #isStopping = false;
  #isAborted = false;

  constructor(cleanup: Cleanup, replica: ClickHouse, number: number) {
    this.replica = replica;
    this.#number = number;
    this.#running = this.#run();
    cleanup.add(() => (this.#isAborted = true));
  }

  insert(row: number): Promise<string> {
    return this.replica.sql(`INSERT INTO events VALUES (${this.#number}, ${row})`);
  }

  async untilMore(count: number): Promise<void> {
    const wanted = this.acknowledged + count;
    await this.replica.application.until(`${wanted} inserts`, () => Promise.resolve(this.acknowledged >= wanted));
  }

  /** Stops after the next acknowledgement, so that the outcome of each insert is known. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#isAborted) {
      try {
        await this.insert(this.acknowledged + 1);
        this.acknowledged += 1;
        if (this.#isStopping) return;
      } catch (error) {
        this.failures += 1;
        this.hadUnknownOutcome ||= String(error).includes('Unknown status, client must retry');
      }
      await delay(INSERT_PAUSE_MS);
    }
  }
}

/** Waits until both replicas hold each acknowledged row once, merged into a single part. */
async function expectRowsMerged(inserters: readonly Inserter[]): Promise<void> {
  await Promise.all(inserters.map((inserter) => inserter.stop()));
  const rows = inserters.flatMap(({ acknowledged }, number) =>
    Array.from({ length: acknowledged }, (_, index) => `${number}\t${index + 1}`),
  );
  // If a commit with an unknown outcome was not applied, ClickHouse keeps the local part for five
  // minutes, with ZooKeeper too. The part duplicates a row and blocks merges. A restart drops only
  // parts that have no znode, so it cannot hide a lost or repeated write.
  for (const { replica, hadUnknownOutcome } of inserters) {
    if (hadUnknownOutcome) await replica.sql('SYSTEM RESTART REPLICA events');
  }
  for (const { replica } of inserters) {
    await replica.application.until('one merged part', async () => {
      await replica.sql('SYSTEM SYNC REPLICA events');
      if ((await replica.sql("SELECT count() FROM system.parts WHERE table = 'events' AND active")) === '1')
        return true;
      await replica.sql('OPTIMIZE TABLE events');
      return false;
    });
    expect((await replica.sql('SELECT * FROM events ORDER BY replica, row')).split('\n')).toEqual(rows);
  }
}

describe.skipIf(!hasApplications || !hasZooKeeper)('two ClickHouse replicas', { timeout: NEVER_MS }, () => {
  it('ClickHouse replicas migrate from ZooKeeper to zkl while inserting, and then survive a killed leader', async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, IDS.length);
    const ports = IDS.map((id) => Number(cluster.members[id]!.split(':')[1]));
    const zookeeper = await startZooKeeper(cleanup, { ports });
    const replicas = [await startClickHouse(cleanup, ports), await startClickHouse(cleanup, ports)];
    for (const [number, replica] of replicas.entries()) {
      await replica.sql(`CREATE TABLE events (replica UInt8, row UInt32)
        ENGINE = ReplicatedMergeTree('${TABLE_PATH}', '${number}') ORDER BY (replica, row)`);
    }
    const inserters = replicas.map((replica, number) => new Inserter(cleanup, replica, number));
    const untilMoreRows = () => Promise.all(inserters.map((inserter) => inserter.untilMore(10)));
    await untilMoreRows();

    const sourceId = await zookeeper.untilLeader();
    await zookeeper.kill(
      IDS.filter((id) => id !== sourceId),
      'SIGTERM',
    );
    await zookeeper.kill([sourceId], 'SIGTERM');
    const rowsInZooKeeper = inserters.map(({ acknowledged }) => acknowledged);
    const members = IDS.map((id) => `${id}=${cluster.members[id]}`).join(',');
    const target = ['--server-id', '1', '--members', members, '--data-folder', cluster.path(1), ...FLAGS];
    const imported = await endOf(
      zklServer(cleanup, 'import', zookeeper.dataDir(sourceId), '--keep-sessions', ...target),
    );
    expect(imported.code, imported.stdout + imported.stderr).toBe(0);
    await cluster.serve(IDS, ...FLAGS, '--initial-cluster-state', 'existing');
    await untilMoreRows();
    for (const [number, inserter] of inserters.entries()) {
      expect(inserter.failures).toBeGreaterThan(0);
      // Only the imported block hashes keep this repeated insert from creating a duplicate row.
      await inserter.replica.application.until('a repeated insert', () => inserter.insert(rowsInZooKeeper[number]!));
    }

    const { client } = await openSession(cleanup, cluster.members[1]!);
    const readMetadata = requests.getData(`${TABLE_PATH}/metadata`);
    expect((await client.send(readMetadata)).error).toBe(ERROR.noAuth);
    await client.call(requests.auth('digest', IDENTITY));
    expect(String((await client.call(readMetadata)).data)).toContain('primary key: replica, row');

    await cluster.stop([await cluster.untilLeader()], 'SIGKILL');
    await untilMoreRows();
    await expectRowsMerged(inserters);
  });
});
