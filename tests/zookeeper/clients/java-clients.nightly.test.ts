// Runs Curator and ZooKeeper's shell, unmodified, against three servers.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import type { Cluster } from '../../support/cluster.ts';
import { startZklCluster } from '../harness.ts';
import { CURATOR_CLASS_PATH, hasCurator, hasZooKeeper, JAVA_FLAGS } from '../real-zookeeper.ts';
import { converse, runAcrossKills, sourceOf, startProgram, zkCli } from './programs.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let servers: string;
beforeAll(async () => {
  cluster = await startZklCluster(cleanup, 3);
  servers = cluster.endpoints.join(',');
});
afterAll(() => cleanup[Symbol.asyncDispose]());

test.skipIf(!hasCurator)("Curator's recipes work while each server is killed in turn", async () => {
  const java = ['java', ...JAVA_FLAGS, '-cp', CURATOR_CLASS_PATH];
  expect(await runAcrossKills(cluster, [...java, sourceOf('CuratorRecipes.java'), servers])).toBe(
    'ready, contended mutex, held mutex, read-write lock, leader latch, leader selector, cache, shared count, ' +
      'atomic long, barrier, double barrier, persistent node, transactions',
  );
});

test.skipIf(!hasZooKeeper)("ZooKeeper's zkCli shell works against zkl", async () => {
  await using processes = new Cleanup();
  const program = startProgram(processes, [...zkCli(), '-server', servers]);
  await program.printed('state:SyncConnected');
  await converse(program, {
    'create /cli one': 'Created /cli',
    'create /cli two': 'Node already exists: /cli',
    'create -e -s /cli/member-': 'Created /cli/member-0000000000',
    'create -c /cli/container': 'Created /cli/container',
    'create -t 600000 /cli/ttl': 'Created /cli/ttl',
    'get -w /cli': 'one',
    'set /cli two': 'type:NodeDataChanged path:/cli',
    'set -v 0 /cli three': 'version No is not valid : /cli',
    'ls /cli': '[container, member-0000000000, ttl]',
    'stat /cli': 'numChildren = 3',
    'getAllChildrenNumber /cli': '3\n',
    'getEphemerals /cli': '[/cli/member-0000000000]',
    'addWatch -m PERSISTENT_RECURSIVE /cli\ndelete /cli/ttl': 'type:NodeDeleted path:/cli/ttl',
    'removewatches /cli -a\nsync /cli': 'Sync is OK',
    'create /cli/private x digest:bob:hash=:r\nget /cli/private': 'Insufficient permission : /cli/private',
    'addauth digest ann:secret\nwhoami': 'digest: ann',
    'setAcl /cli auth::cdrwa\ngetAcl /cli': "'digest,'ann:",
    'config -s': 'dataLength = 0',
    'deleteall /cli/container\nls /cli': '[member-0000000000, private]',
  });
  program.type('quit');
  await program.finish();
  expect((await cluster.client().get('/cli')).text()).toBe('two');
});
