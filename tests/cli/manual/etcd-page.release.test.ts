// Runs the commands of docs/from-etcd.md against Debian's etcd and a local cluster.
import { spawnSync } from 'node:child_process';
import { createClient, type Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { membersOf } from '../../support/ports.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { pasteTokens, Project, readPage } from './follow-page.ts';

const hasEtcd = spawnSync('sh', ['-c', 'command -v etcd && command -v etcdctl']).status === 0;
const page = await readPage('docs/from-etcd.md');
const [comparison = '', migration = ''] = page.split('## Move your data');

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());

describe.skipIf(!hasEtcd)('docs/from-etcd.md', () => {
  let project: Project;
  let client: Client;

  beforeAll(async () => {
    project = await Project.create(cleanup);
    const [clients, peers] = Object.values(await membersOf(2)).map((address) => `http://${address}`);
    const etcd = project.start(
      `exec etcd --listen-client-urls ${clients} --advertise-client-urls ${clients} --listen-peer-urls ${peers} ` +
        `--initial-advertise-peer-urls ${peers} --initial-cluster default=${peers}`,
    );
    await etcd.printed('ready to serve client requests');
    await project.run(`export ETCDCTL_ENDPOINTS=${clients}`);
    await project.run(`export ETCDCTL_COMMAND_TIMEOUT=${PATIENCE_MS}ms`);
    await project.run('zkl cluster start --size 1');
    const { endpoints } = cleanup.use(await project.openCluster());
    client = cleanup.use(createClient({ endpoints, timeoutMs: PATIENCE_MS }));
  });

  test('every command on the etcd page does what the page says', async () => {
    await project.follow(comparison, { edit: pasteTokens });
    await project.run('zkl-server policy check policy.yaml');
  });

  test('versions, prefixes and compaction differ from etcd as the page says', async () => {
    for (const key of ['/one/a', '/ones'])
      for (const tool of ['etcdctl', 'zkl']) await project.run(`${tool} put ${key} x`);
    await project.run('etcdctl get /ones -w json # prints: "version":1');
    expect((await client.get('/ones')).stat.version).toBe(0);
    expect(await project.run('etcdctl get /one --prefix')).toContain('/ones');
    expect(await project.run('zkl ls -R /one')).not.toContain('/ones');
    await project.run('etcdctl compact 2');
    await project.run('! etcdctl watch /ones --rev 1 # prints: has been compacted');
  });

  test('the migration from etcd copies data byte for byte, and skips keys with a lease', async () => {
    await project.run("printf '\\x00\\xff\\n' | etcdctl put /moved/deep/binary");
    await project.run("etcdctl put moved/grüße 'ü \"x\"' && etcdctl put /moved/empty '' && etcdctl put /moved root");
    await project.run('LEASE=$(etcdctl lease grant 600 | cut -d " " -f 2)');
    await project.run('etcdctl put /moved/leased x --lease $LEASE');
    await project.follow(migration);
    const dataOf = async (path: string): Promise<Buffer> => Buffer.from((await client.get(path)).data!);
    expect(await Promise.all(['/moved/deep/binary', '/moved/grüße', '/moved/empty', '/moved'].map(dataOf))).toEqual(
      [[0, 255, 10], 'ü "x"', '', 'root'].map((value) => Buffer.from(value as string)),
    );
    expect(await client.exists('/moved/leased')).toBeUndefined();
  });

  test.each(['a//b', 'a/', 'a\\xff'])('the etcd key %s stops the import before it changes anything', async (key) => {
    await project.run(`etcdctl del '' --prefix && etcdctl put /Valid x && etcdctl put $'${key}' x`);
    const line = "! etcdctl get '' --prefix -w json | jq -f from-etcd.jq | zkl import /";
    await project.run(`${line} # prints: the path "${key.replace('\\xff', '')}`);
    expect(await client.exists('/Valid')).toBeUndefined();
  });
});
