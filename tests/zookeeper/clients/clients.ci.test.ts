// Runs unmodified ZooKeeper clients against three servers. Each server is killed once during a run.
import { once, type EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import type { Cluster } from '../../support/cluster.ts';
import { eventually, until } from '../../support/until.ts';
import { startZklCluster } from '../harness.ts';
import { converse, hasKazoo, killEachServer, PYTHON, runAcrossKills, sourceOf, startProgram } from './programs.ts';

const C_CLIENT = '/usr/lib/zookeeper/bin/cli_mt';

const cleanup = new Cleanup();
let cluster: Cluster;
let servers: string;
beforeAll(async () => {
  cluster = await startZklCluster(cleanup, 3);
  servers = cluster.endpoints.join(',');
});
afterAll(() => cleanup[Symbol.asyncDispose]());

test.skipIf(!hasKazoo)("kazoo's recipes work while each server is killed in turn", async () => {
  expect(await runAcrossKills(cluster, [PYTHON, sourceOf('kazoo_recipes.py'), servers])).toBe(
    'ready, lock, read_write_lock, semaphore, election, party, locking_queue, counter, watchers, transaction, ' +
      'digest_acl',
  );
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
