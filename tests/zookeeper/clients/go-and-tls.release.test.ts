// Tests of real clients that are too slow to run on every change: the Go client must be compiled,
// and Java's TLS loads Netty.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { fileWith } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { newAuthority } from '../../tls/support.ts';
import { startZklCluster } from '../harness.ts';
import { hasZooKeeper } from '../real-zookeeper.ts';
import { killEachServer, sourceOf, startProgram, zkCli } from './programs.ts';

const GOPATH = '/usr/share/gocode';
const hasGo = existsSync(`${GOPATH}/src/github.com/samuel/go-zookeeper`) && spawnSync('go', ['version']).status === 0;

test.skipIf(!hasGo)('the Go client keeps its session, lock and watch while each server is killed', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startZklCluster(cleanup, 3);
  const binary = cluster.path('client');
  const env = { GOPATH, GO111MODULE: 'off', CGO_ENABLED: '0' };
  await startProgram(cleanup, ['go', 'build', '-o', binary, sourceOf('client.go')], env).finish();
  const program = startProgram(cleanup, [binary, cluster.endpoints.join(',')]);
  await program.printed('ready\n');
  await killEachServer(cluster);
  expect((await program.finish()).lines).toEqual([
    '<nil>',
    '/private <nil>',
    '/member-0000000001 <nil>',
    'ready',
    'owned true',
    'x <nil>',
    'zk: not authenticated',
    'zk: version conflict',
    'EventNodeCreated',
    'acquired early false',
    'acquired <nil>',
    '[true true true]',
  ]);
});

test.skipIf(!hasZooKeeper)("over TLS, the Java client's certificate selects its grants and matches ACLs", async () => {
  await using cleanup = new Cleanup();
  const authority = await newAuthority(cleanup);
  const policy = `callers:
  ann: { certificate: "zkl:ann" }
  bob: { certificate: "zkl:bob" }
grants:
  - { to: ann, path: /, allow: [zookeeper] }
  - { to: bob, path: /shared, allow: [zookeeper] }
`;
  const cluster = await startZklCluster(cleanup, 3, {
    tls: { mode: 'required', ...(await authority.server()) },
    auth: { policyFile: await fileWith(cleanup, policy) },
  });
  const run = async (name: string, ...lines: string[]): Promise<string> => {
    const { keyFile, certFile, caFile } = await authority.client(`zkl:${name}`);
    const keyStore = cluster.path(`${name}.pem`);
    await writeFile(keyStore, [await readFile(keyFile), await readFile(certFile)]);
    const properties = [
      'client.secure=true',
      'clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
      `ssl.keyStore.location=${keyStore}`,
      `ssl.trustStore.location=${caFile}`,
    ];
    const command = zkCli(...properties.map((property) => `-Dzookeeper.${property}`));
    const program = startProgram(cleanup, [...command, '-server', cluster.endpoints.join(',')]);
    await program.printed('state:SyncConnected');
    for (const line of lines) program.type(line);
    const { lines: stdout, stderr } = await program.finish();
    return [...stdout, stderr].join('\n');
  };

  const ann = await run('ann', 'create /shared open', 'create /shared/own x auth::cdrwa', 'getAcl /shared/own', 'quit');
  expect(ann).toContain("'x509,'CN=zkl:ann\n: cdrwa");
  const bob = await run('bob', 'sync /shared', 'get /shared/own', 'create /other', 'get /shared', 'quit');
  expect(bob).toContain('Insufficient permission : /shared/own');
  expect(bob).toContain('Insufficient permission : /other');
  expect(bob).toContain('\nopen\n');
});
