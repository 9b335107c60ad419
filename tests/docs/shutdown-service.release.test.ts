/** Runs `shutDownOnSignal` of docs/shutdown.md in a real service that has announced itself. */
import { ServiceDirectory } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.js';
import { Cleanup } from '../support/cleanup.js';
import { startCluster } from '../support/cluster.js';
import { until } from '../support/until.js';

const SERVICE = `import { once } from 'node:events';
import { createServer } from 'node:http';
import { createClient, ServiceDirectory } from '@zkl/client-sdk';
import { shutDownOnSignal } from './shut-down.mts';

const client = createClient();
const server = createServer((_request, response) => response.end('served')).listen(0, '127.0.0.1');
await once(server, 'listening');
const own = new ServiceDirectory(client, '/services').announce('mail', 'a', server.address().port);
await shutDownOnSignal(server, client, own);`;

const STUCK_SERVICE = `import { createServer } from 'node:http';
import { createClient, withLock } from '@zkl/client-sdk';
import { shutDownOnSignal } from './shut-down.mts';

const client = createClient({ drainTimeoutMs: 500 });
const stopped = shutDownOnSignal(createServer().listen(0, '127.0.0.1'), client, undefined, 500);
void withLock(client, '/lock', () => new Promise(() => console.log('working')));
await stopped;`;

test('the exit code is 1 if close() has given up on a function', async () => {
  await using cleanup = new Cleanup();
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  const blocks = blocksOf(await readPage('docs/shutdown.md'));
  await project.save('shut-down.mts', blocks.find(({ text }) => text.includes('shutDownOnSignal'))!.text);
  await project.save('service.mjs', STUCK_SERVICE);
  const service = project.start(`ZKL_ENDPOINTS=${cluster.endpoints.join()} exec node service.mjs`);
  await service.printed('working');
  service.kill('SIGTERM');
  expect([await service.exited, service.output()]).toEqual([1, expect.not.stringMatching(/^\w*Error/m)]);
});

test('the service still accepts connections when a caller sees its withdrawal', async () => {
  await using cleanup = new Cleanup();
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  const blocks = blocksOf(await readPage('docs/shutdown.md'));
  await project.save('shut-down.mts', blocks.find(({ text }) => text.includes('shutDownOnSignal'))!.text);
  await project.save('service.mjs', SERVICE);
  await using mail = await new ServiceDirectory<number>(cluster.client(), '/services').follow('mail');
  const service = project.start(`ZKL_ENDPOINTS=${cluster.endpoints.join()} exec node service.mjs`);
  await until('the announcement', () => mail.instances().length === 1);
  const port = mail.pickNext()!.value;

  service.kill('SIGTERM');
  await until('the withdrawal', () => mail.instances().length === 0);

  const response = await fetch(`http://127.0.0.1:${port}`);
  expect(await response.text()).toBe('served');
  expect(await service.exited, service.output()).toBe(0);
});
