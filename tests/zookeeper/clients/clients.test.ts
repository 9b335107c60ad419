// Runs unmodified ZooKeeper clients against three servers. Each server is killed once during a run.
import { once, type EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.js';
import type { Cluster } from '../../support/cluster.js';
import { eventually, until } from '../../support/until.js';
import { startZklCluster } from '../harness.js';
import { CURATOR_CLASS_PATH, hasCurator, hasZooKeeper, JAVA_FLAGS } from '../real-zookeeper.js';
import { hasKazoo, killEachServer, PYTHON, sourceOf, startProgram, zkCli, type Program } from './programs.js';

const C_CLIENT = '/usr/lib/zookeeper/bin/cli_mt';

const cleanup = new Cleanup();
let cluster: Cluster;
let servers: string;
beforeAll(async () => {
  cluster = await startZklCluster(cleanup, 3);
  servers = cluster.endpoints.join(',');
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function runAcrossKills(command: readonly string[]): Promise<string> {
  await using processes = new Cleanup();
  const program = startProgram(processes, command);
  await program.printed('ready\n');
  await killEachServer(cluster);
  return (await program.finish()).lines.join(', ');
}

test.skipIf(!hasCurator)("Curator's recipes work while each server is killed in turn", { tags: 'slow' }, async () => {
  const java = ['java', ...JAVA_FLAGS, '-cp', CURATOR_CLASS_PATH];
  expect(await runAcrossKills([...java, sourceOf('CuratorRecipes.java'), servers])).toBe(
    'ready, contended mutex, held mutex, read-write lock, leader latch, leader selector, cache, shared count, ' +
      'atomic long, barrier, double barrier, persistent node, transactions',
  );
});

test.skipIf(!hasKazoo)("kazoo's recipes work while each server is killed in turn", async () => {
  expect(await runAcrossKills([PYTHON, sourceOf('kazoo_recipes.py'), servers])).toBe(
    'ready, lock, read_write_lock, semaphore, election, party, locking_queue, counter, watchers, transaction, ' +
      'digest_acl',
  );
});

/** Types each line into an interactive program and waits for the expected output. */
async function converse(program: Program, dialogue: Record<string, string>): Promise<void> {
  for (const [line, output] of Object.entries(dialogue)) {
    program.type(line);
    await program.printed(output);
  }
}

test.skipIf(!hasZooKeeper)("ZooKeeper's zkCli shell works against zkl", { tags: 'slow' }, async () => {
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

test.skipIf(!existsSync(C_CLIENT))("ZooKeeper's C client works against zkl", async () => {
  await using processes = new Cleanup();
  const program = startProgram(processes, ['stdbuf', '-oL', C_CLIENT, '--host', servers]);
  await program.printed('Got a new session id');
  await converse(program, {
    'create /c': '[/c]: rc = 0',
    'create +e /c/member': '[/c/member]: rc = 0',
    'create +s /c/item-': 'name = /c/item-0000000001',
    'create /c/member/child': 'rc = -108',
    'set /c one': '\tversion=1',
    'ls2 /c': '\tmember',
    'get /c': 'value_len = 3',
  });
  await killEachServer(cluster);
  const client = cluster.client();
  await client.set('/c', 'three');
  await program.printed('Watcher CHANGED_EVENT state = CONNECTED_STATE for path /c');
  await converse(program, { 'get /c': 'value_len = 5', 'get /c/member': '/c/member: rc = 0' });
  program.type('quit');
  await program.finish();
  await until('the ephemeral znode to be deleted', async () => !(await client.exists('/c/member')));
});

type Callback = (error: { readonly name: string } | null, value?: unknown) => void;
/** The part of node-zookeeper-client that the test uses. The package has no types. */
type NodeClient = EventEmitter &
  Record<'connect' | 'close' | 'mkdirp' | 'create' | 'getData' | 'getChildren', (...args: unknown[]) => void> & {
    transaction(): Transaction;
  };
type Transaction = Record<'create' | 'setData' | 'check' | 'commit', (...args: unknown[]) => Transaction>;

test('node-zookeeper-client works against zkl', async () => {
  const { createClient, CreateMode } = createRequire(import.meta.url)('node-zookeeper-client') as {
    createClient: (servers: string, options: object) => NodeClient;
    CreateMode: { EPHEMERAL_SEQUENTIAL: number };
  };
  const outcome = (call: (done: Callback) => unknown): Promise<unknown> =>
    new Promise((resolve) => call((error, value) => resolve(error?.name ?? value)));
  await using clients = new Cleanup();
  const client = createClient(servers, { sessionTimeout: 120_000, spinDelay: 100, retries: 5 });
  clients.add(() => client.close());
  client.connect();
  await eventually('a session', once(client, 'connected'));

  expect(await outcome((done) => client.mkdirp('/node/members', done))).toBe('/node/members');
  const member = await outcome((done) => client.create('/node/members/m-', CreateMode.EPHEMERAL_SEQUENTIAL, done));
  expect(member).toBe('/node/members/m-0000000000');
  const events: string[] = [];
  await outcome((done) =>
    client.getData('/node', (event: { toString(): string }) => events.push(event.toString()), done),
  );
  await killEachServer(cluster);

  expect(await outcome((done) => client.getChildren('/node/members', done))).toEqual(['m-0000000000']);
  const setIf = (version: number) =>
    outcome((done) => client.transaction().check('/node', version).setData('/node', Buffer.from('x')).commit(done));
  expect(await setIf(1)).toBe('BAD_VERSION');
  expect(await setIf(0)).toMatchObject([{ type: 13 }, { stat: { version: 1 } }]);
  expect(events).toEqual(['NODE_DATA_CHANGED[3]@/node']);
});
