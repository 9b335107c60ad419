// Tests which settings `cluster start` remembers, and what it says about them.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { openProcessCluster, startProcessCluster } from '@zkl/cli/cluster';
import { expect, test } from 'vitest';
import { until } from '../../support/until.ts';
import { temporaryFolder, zkl, type Run } from '../run-zkl.ts';

const INVALID = 'timing: { tickMs: 1000000 }';

const cluster = (folder: string, ...words: string[]): Promise<Run> => zkl(['cluster', ...words, '--data-dir', folder]);

async function configWith(folder: string, text: string, name = 'config'): Promise<string> {
  const path = `${folder}-${name}.yaml`;
  await writeFile(path, text);
  return path;
}

test('the settings of a failed first start are forgotten', async () => {
  await using folder = await temporaryFolder();
  const config = await configWith(folder.path, INVALID);
  const failed = await cluster(folder.path, 'start', '--size', '1', '--config', config, '--tls', '--zookeeper');
  expect(failed.stderr).toContain('not remembered');
  await using next = await startProcessCluster({ folder: folder.path, size: 1 });
  expect([next.configFile, next.tls, next.zookeeperConnectString]).toEqual([undefined, undefined, undefined]);
  expect(['tls', 'policy.yaml'].filter((name) => existsSync(join(folder.path, name)))).toEqual([]);
});

test('a cluster of which only a majority has started keeps its data, but not the settings', async () => {
  await using folder = await temporaryFolder();
  const abort = new AbortController();
  const starting = startProcessCluster({
    folder: folder.path,
    configFile: await configWith(folder.path, 'logLevel: info'),
    tls: true,
    policy: true,
    // Server 3 runs, but cannot connect to the others.
    serverArgs: ({ id }) => (id === 3 ? ['--cluster-id', 'other', '--data-folder', `${folder.path}-other`] : []),
    signal: abort.signal,
  }).catch((error: unknown) => error);
  await until(async () => (await zkl(['put', '/kept', 'yes', '--data-dir', folder.path])).code === 0);
  abort.abort();
  expect(await starting).toMatchObject({ name: 'AbortError' });
  await using next = await startProcessCluster({ folder: folder.path });
  expect([next.configFile, next.tls]).toEqual([undefined, undefined]);
  expect((await zkl(['get', '/kept', '--data-dir', folder.path])).stdout).toContain('yes');
});

test('a cluster starts after a failed start that has left data on only one server', async () => {
  await using folder = await temporaryFolder();
  const abort = new AbortController();
  const starting = startProcessCluster({
    folder: folder.path,
    serverArgs: ({ id }) => (id === 1 ? [] : ['--cluster-id', `other-${id}`, '--data-folder', `${folder.path}-${id}`]),
    signal: abort.signal,
  }).catch((error: unknown) => error);
  await until(async () => {
    await using partial = await openProcessCluster(folder.path).catch(() => undefined);
    return (await partial?.status())?.[0]?.status?.role === 'looking';
  });
  abort.abort();
  await starting;
  expect((await cluster(folder.path, 'start')).code).toBe(0);
});

test('the file of a successful start is used and named until it is dropped, even if it is missing', async () => {
  await using folder = await temporaryFolder();
  const config = await configWith(folder.path, 'logLevel: info');
  const start = async (...words: string[]): Promise<[Run['code'], boolean]> => {
    const { code, stderr } = await cluster(folder.path, 'start', '--size', '1', ...words);
    await cluster(folder.path, 'stop', '--force');
    return [code, stderr.includes(`${config} is remembered`) && stderr.includes('--config /dev/null')];
  };
  expect(await start('--config', config)).toEqual([0, false]);
  expect(await start('--config', await configWith(folder.path, `${INVALID}\npeerSecret: x`, 'bad'))).toEqual([
    1,
    false,
  ]);
  expect(existsSync(join(folder.path, 'peer.secret'))).toBe(true);
  expect(await start()).toEqual([0, true]);
  await rm(config);
  expect(await start()).toEqual([1, true]);
  expect((await openProcessCluster(folder.path)).configFile).toBe(config);
  expect(await start('--config', '/dev/null')).toEqual([0, false]);
  expect((await openProcessCluster(folder.path)).configFile).toBeUndefined();
});

test('a copy is still a copy after a failed start', async () => {
  await using folder = await temporaryFolder();
  await using copy = await temporaryFolder();
  await using original = await startProcessCluster({ folder: folder.path, size: 1 });
  await original.stop();
  await cp(folder.path, copy.path, { recursive: true });
  expect((await cluster(copy.path, 'start', '--config', await configWith(copy.path, INVALID))).code).toBe(1);
  const read = (path: string): Promise<string> => readFile(join(path, 'cluster.json'), 'utf8');
  expect(await read(copy.path)).toBe(await read(folder.path));
});

test.each(['{"adminAddress":"127.0.0.1:7070"}', "metrics: true\nadminAddress: '[::1]:7070' # probes"])(
  'a shared adminAddress is refused before a server starts: %j',
  async (text) => {
    await using folder = await temporaryFolder();
    const { code, stderr } = await cluster(folder.path, 'start', '--config', await configWith(folder.path, text));
    expect(stderr).toMatch(/adminAddress to \S+:7070 for all 3 servers.*\n.*\/metrics/);
    expect([code, existsSync(join(folder.path, 'cluster.json'))]).toEqual([2, false]);
  },
);

test('servers can share an adminAddress with port 0, and serve metrics on their main ports', async () => {
  await using folder = await temporaryFolder();
  const configFile = await configWith(folder.path, '# adminAddress: 127.0.0.1:7070\nadminAddress: 127.0.0.1:0');
  await using started = await startProcessCluster({ folder: folder.path, size: 2, configFile });
  for (const endpoint of started.endpoints)
    expect(await (await fetch(`http://${endpoint}/metrics`)).text()).toContain('zkl_leading');
});

test('the advice for an adminAddress that is in use is not --port-base', async () => {
  await using folder = await temporaryFolder();
  await using occupant = createServer().listen(0, '127.0.0.1');
  await once(occupant, 'listening');
  const config = await configWith(folder.path, `adminAddress: 127.0.0.1:${(occupant.address() as AddressInfo).port}`);
  const { stderr } = await cluster(folder.path, 'start', '--size', '1', '--config', config);
  expect(stderr).toMatch(/PORT_IN_USE.*to do +Change or remove adminAddress/s);
  expect(stderr).not.toContain('--port-base');
});
