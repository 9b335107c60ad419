import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { requests } from '@zkl/zookeeper/testing';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { until } from '../../support/until.ts';
import { handshake } from '../../tls/support.ts';
import { openSession, tryConnect } from '../../zookeeper/harness.ts';
import { temporaryFolder, zkl } from '../run-zkl.ts';

test('a local cluster keeps serving ZooKeeper clients after a resize and a restart', async () => {
  await using folder = await temporaryFolder();
  await using cleanup = new Cleanup();
  const run = (...words: string[]) => zkl([...words, '--folder', folder.path]);
  const serversIn = ({ stderr, stdout }: { stderr: string; stdout: string }): string[] =>
    /ZooKeeper clients connect to (\S+)/.exec(stdout + stderr)![1]!.split(',');

  const [first] = serversIn(await run('cluster', 'start', '--size', '1', '--zookeeper'));
  await (await openSession(cleanup, first!)).client.call(requests.create('/a', 'kept'));
  expect((await run('cluster', 'resize', '2')).code).toBe(0);
  expect((await run('cluster', 'stop')).code).toBe(0);
  const [, added] = serversIn(await run('cluster', 'start'));
  const { data } = await (await openSession(cleanup, added!)).client.call(requests.getData('/a'));
  expect(String(data)).toBe('kept');
});

test('`cluster start --zookeeper --tls` names the CA, and `whoami` explains the right "zookeeper"', async () => {
  await using folder = await temporaryFolder();
  await using cleanup = new Cleanup();
  const grants = 'grants: [{ to: anyone, path: /, allow: [zookeeper] }]';
  await mkdir(folder.path);
  await writeFile(join(folder.path, 'policy.yaml'), `${grants}\ncluster: [{ to: anyone, allow: [operate] }]`);
  const started = await zkl(['cluster', 'start', '--size', '1', '--zookeeper', '--tls', '--folder', folder.path]);
  const [, port, caFile] = /connect to [\d.]+:(\d+), with TLS and the CA in (\S+)/.exec(
    started.stdout + started.stderr,
  )!;
  const { client } = await until('a session', async () => {
    const attempt = await tryConnect(cleanup, await handshake(Number(port), { caFile: caFile! }));
    return attempt.connected && attempt;
  });
  expect(await client.call(requests.create('/a'))).toBe('/a');
  const { stdout } = await zkl(['whoami', '--folder', folder.path]);
  expect(stdout).toMatch(/zookeeper at \/\n.*gives nothing to this client/);
});
