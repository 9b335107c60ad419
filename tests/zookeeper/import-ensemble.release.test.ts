// Replaces a real ZooKeeper ensemble with three zkl servers on the same ports, while Curator holds
// a lock.
import { spawn } from 'node:child_process';
import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { requests } from '@zkl/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster } from '../support/cluster.ts';
import { NEVER_MS, until } from '../support/until.ts';
import { openSession } from './harness.ts';
import { randomWrites, readTree, runImport, sendWrites } from './import-support.ts';
import { CURATOR_CLASS_PATH, hasCurator, JAVA_FLAGS, startZooKeeper } from './real-zookeeper.ts';

function startCurator(cleanup: Cleanup, servers: string) {
  const program = fileURLToPath(new URL('MovingLock.java', import.meta.url));
  const child = spawn('java', [...JAVA_FLAGS, '-cp', CURATOR_CLASS_PATH, program, servers]);
  cleanup.add(() => child.kill('SIGKILL'));
  const lines: string[] = [];
  let errors = '';
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  child.stderr.on('data', (text) => (errors += String(text)));
  const printed = (line: string) =>
    until(line, () => {
      if (child.exitCode !== null) throw new Error(errors);
      return lines.includes(line);
    });
  return { lines, printed, release: () => child.stdin.write('\n') };
}

describe.skipIf(!hasCurator)('the import of a real ensemble', () => {
  it(
    "importing a real ensemble keeps every znode, and Curator's lock with its waiter",
    { timeout: 240_000 },
    async () => {
      await using cleanup = new Cleanup();
      const cluster = await planCluster(cleanup, 3, {
        zookeeper: { enabled: true },
        timing: { emptyContainerMs: NEVER_MS },
      });
      const ports = cluster.endpoints.map((endpoint) => Number(endpoint.split(':')[1]));
      const config = {
        maxSessionTimeout: NEVER_MS,
        'snapshot.compression.method': 'gz',
        'znode.container.checkIntervalMs': NEVER_MS,
      };
      const zookeeper = await startZooKeeper(cleanup, { ports, config });
      const writes = randomWrites(1);
      const sessionAt = async (id: number) => (await openSession(cleanup, cluster.members[id]!)).client;
      const firstLeader = await zookeeper.untilLeader();
      await sendWrites(await sessionAt(firstLeader), writes, 500);
      await zookeeper.kill([firstLeader]);
      const leader = await zookeeper.untilLeader();
      const client = await sessionAt(leader);
      await sendWrites(client, writes, 500);

      const curator = startCurator(cleanup, zookeeper.connectString);
      await curator.printed('waiter CONNECTED');
      await until('the waiter to queue', async () => (await client.call(requests.getChildren('/lock'))).length === 2);
      const expected = await readTree(client);
      await zookeeper.kill(
        zookeeper.ids.filter((id) => id !== leader),
        'SIGTERM',
      );
      await zookeeper.kill([leader], 'SIGTERM');
      await Promise.all([curator.printed('holder SUSPENDED'), curator.printed('waiter SUSPENDED')]);

      // Without the newest snapshot, the import has to replay the log across an epoch change.
      const copy = cluster.path('copy');
      await cp(join(zookeeper.dataDir(leader), 'version-2'), copy, { recursive: true });
      for (const name of await readdir(copy)) if (/^snapshot\.\w{9}\./.test(name)) await rm(join(copy, name));
      const replayed = await runImport({ port: 0, dataFolder: cluster.path('trial') }, copy);
      expect(replayed.warnings).toEqual([]);

      const report = await runImport(cluster.optionsOf(1), zookeeper.dataDir(leader), {
        keepSessions: true,
        wait: true,
      });
      expect(report.warnings).toEqual([expect.stringContaining('password')]);
      expect([report.source.zxid, report.source.zxid >> 32n]).toEqual([replayed.source.zxid, 2n]);
      await cluster.serve(cluster.ids, { initialClusterState: 'existing' });
      await Promise.all([curator.printed('holder RECONNECTED'), curator.printed('waiter RECONNECTED')]);
      expect(await readTree(await sessionAt(3))).toEqual(expected);

      curator.release();
      await curator.printed('waiter acquired');
      expect(curator.lines.filter((line) => !/CONNECTED|SUSPENDED/.test(line))).toEqual([
        'holder acquired',
        'holder releases',
        'waiter acquired',
      ]);
    },
  );
});
