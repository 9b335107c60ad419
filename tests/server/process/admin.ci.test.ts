import { once } from 'node:events';
import { connect } from 'node:net';
import { openDataFolder } from '@zkl/log-store';
import { createServerIn } from '@zkl/server/testing';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startCluster, startServer } from '../../support/cluster.ts';
import { membersOf } from '../../support/ports.ts';
import { ServerLog } from '../../support/server-log.ts';
import { until } from '../../support/until.ts';

async function ask(port: number | undefined, path: string, method = 'GET'): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
  return `${response.status} ${(await response.text()).trim()}`;
}

it('the admin listener responds while the log is being read, and logs once why the server is not ready', async () => {
  await using cleanup = new Cleanup();
  const dataFolder = await temporaryDirectory(cleanup);
  const store = await openDataFolder(dataFolder, { clusterId: 'zkl', serverId: 1 });
  const open = store.open.bind(store);
  let goOn: (() => void) | undefined;
  store.open = () => new Promise<void>((resolve) => (goOn = resolve)).then(open);
  const logger = new ServerLog();
  const options = { dataFolder, port: 0, adminAddress: '127.0.0.1:0', logger };
  const started = createServerIn({ openStore: () => Promise.resolve(store) }, options);
  const read = await until('the log', () => goOn);
  cleanup.add(async () => (await started).stop());
  cleanup.add(read);
  const port = Number(String(logger.events('admin_listening')[0]?.['address']).split(':')[1]);
  expect(await ask(port, '/livez')).toBe('200 ok');
  expect(await ask(port, '/metrics')).toMatch(/^zkl_serving\S* 0$/m);
  for (const path of ['/readyz', '/readyz?verbose']) expect(await ask(port, path)).toMatch(/^503 .*starting/);
  expect(logger.events('not_ready')).toHaveLength(1);
  read();
  await until('readiness', async () => (await ask(port, '/readyz')) === '200 ok');
  await (await started).stop();
  await expect(ask(port, '/livez')).rejects.toThrow();
});

it('a server without a quorum passes /livez and fails /readyz', async () => {
  await using cleanup = new Cleanup();
  const { servers } = await startCluster(cleanup, 2, { adminAddress: '127.0.0.1:0' });
  const port = servers.get(1)?.adminAddress?.port;
  await until('readiness', async () => (await ask(port, '/readyz')) === '200 ok');
  await servers.get(2)?.stop({ graceful: false });
  await until('the reason', async () => /^503 .*not part of a quorum/.test(await ask(port, '/readyz')));
  expect(await ask(port, '/livez')).toBe('200 ok');
});

it('the admin listener serves no RPCs, and answers a probe despite many idle connections', async () => {
  await using cleanup = new Cleanup();
  const { server } = await startServer(cleanup, { adminAddress: '127.0.0.1:0', metrics: false });
  const { port } = server.adminAddress!;
  const idle = Array.from({ length: 200 }, () => connect(port, '127.0.0.1').resume());
  await Promise.all(idle.map((socket) => once(socket, 'connect')));
  await until('the bound', () => idle.filter(({ destroyed }) => !destroyed).length <= 128);
  expect(await ask(port, '/livez', 'HEAD')).toBe('200 ');
  expect(await ask(port, '/metrics')).toMatch(/^404 .*disabled/);
  expect(await ask(port, '/zkl.v1.RegisterService/Read')).toMatch(/^404/);
  expect(await ask(port, '/zkl.v1.RegisterService/Read', 'POST')).toMatch(/^405/);
});

it('a malformed or occupied admin address gives an error that names the option', async () => {
  await using cleanup = new Cleanup();
  await expect(startServer(cleanup, { adminAddress: '7070' })).rejects.toThrow(/adminAddress.*not an address/);
  const { 1: adminAddress } = await membersOf(1);
  await startServer(cleanup, { adminAddress });
  await expect(startServer(cleanup, { adminAddress })).rejects.toThrow(/adminAddress.*in use/);
});
