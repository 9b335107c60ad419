/**
 * Kills the leader of three server processes while one ZooKeeper client on each server pipelines
 * writes and reads.
 */
import { sample } from '@zkl/dev-tools/sample';
import { CONNECTION_LOSS, CREATE_FLAGS, requests } from '@zkl/zookeeper/testing';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { eventually, PATIENCE_MS } from '../support/until.ts';
import { openSession, type Connected } from './harness.ts';

const KILLS = sample(20);
const IDS = [1, 2, 3];
const FLAGS = ['--zookeeper-enabled'];
const WRITES_IN_FLIGHT = 16;

/**
 * A client that sets its ephemeral znode to 1, 2, 3 and so on, and reads it after each write. The
 * writes are unconditional, so a lost, repeated or reordered one makes the version differ from the
 * value.
 */
class Writer {
  /** The numbers of the last write that was sent, and of the last one that was acknowledged. */
  sent = 0;
  acknowledged = 0;
  /** The epoch of the last acknowledged write. */
  epoch = 0;
  connection: Connected;
  readonly path: string;

  constructor(connection: Connected, path: string) {
    this.connection = connection;
    this.path = path;
  }

  /** Keeps the pipeline full until `isDone` returns true or the connection closes. */
  async write(isDone: () => boolean): Promise<void> {
    const { client } = this.connection;
    const fillSlot = async (): Promise<void> => {
      while (!client.isClosed && !isDone()) await this.#writeAndRead();
    };
    await eventually('the writes', Promise.all(Array.from({ length: WRITES_IN_FLIGHT }, fillSlot)));
  }

  /** Checks the session, and that exactly a prefix of the unacknowledged writes was applied. */
  async verify(): Promise<void> {
    const { client, connected } = this.connection;
    const { data, stat } = await client.call(requests.getData(this.path));
    expect(stat.ephemeralOwner).toEqual(connected.session);
    expect(String(data)).toBe(`${stat.version}`);
    expect(stat.version).toBeGreaterThanOrEqual(this.acknowledged);
    expect(stat.version).toBeLessThanOrEqual(this.sent);
    this.sent = this.acknowledged = stat.version;
  }

  async #writeAndRead(): Promise<void> {
    const { client } = this.connection;
    const number = ++this.sent;
    const writing = client.send(requests.setData(this.path, `${number}`));
    const reading = client.send(requests.getData(this.path));
    const write = await writing;
    if (write.error === CONNECTION_LOSS) return;
    expect([write.error, write.value?.version, ++this.acknowledged]).toEqual([0, number, number]);
    this.epoch = write.value!.mzxid.epoch;
    const read = await reading;
    if (read.error === CONNECTION_LOSS) return;
    expect([read.error, String(read.value?.data), read.value?.stat.version]).toEqual([0, `${number}`, number]);
  }
}

test(
  `ZooKeeper clients of the followers do not notice ${KILLS} leader kills, and each write is applied once and in order`,
  async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, IDS.length);
    await cluster.serve(IDS, ...FLAGS);
    const writers = new Map<number, Writer>();
    for (const id of IDS) {
      const connection = await openSession(cleanup, cluster.members[id]!, { timeoutMs: PATIENCE_MS });
      await connection.client.call(requests.create(`/writer-${id}`, '0', { flags: CREATE_FLAGS.ephemeral }));
      writers.set(id, new Writer(connection, `/writer-${id}`));
    }

    for (let kill = 1; kill <= KILLS; kill++) {
      const leaderId = await cluster.untilLeader();
      const local = writers.get(leaderId)!;
      const others = [...writers.values()].filter((writer) => writer !== local);
      // The kill comes after a different number of writes each time, while all pipelines are full.
      const killAt = local.acknowledged + 2 * WRITES_IN_FLIGHT + kill;
      let killedEpoch = Infinity;
      let killed: Promise<unknown> | undefined;
      await Promise.all([
        ...others.map((writer) => writer.write(() => writer.epoch > killedEpoch)),
        local.write(() => {
          if (killed !== undefined || local.acknowledged < killAt) return false;
          killedEpoch = local.epoch;
          killed = cluster.stop([leaderId], 'SIGKILL');
          return false;
        }),
      ]);
      await killed;
      for (const writer of others) {
        expect(writer.connection.client.isClosed, `${writer.path} after kill ${kill}`).toBe(false);
        expect(writer.acknowledged).toBe(writer.sent);
      }

      await cluster.serve([leaderId], ...FLAGS);
      const { client, connected } = local.connection;
      const resume = { ...connected, lastSeen: client.lastZxid };
      local.connection = await openSession(cleanup, cluster.members[leaderId]!, resume);
      for (const writer of writers.values()) await writer.verify();
    }
  },
  (KILLS + 5) * PATIENCE_MS,
);
