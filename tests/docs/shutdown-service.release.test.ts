/** Runs the web service of docs/shutdown.md as a real process. */
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.js';
import { Cleanup } from '../support/cleanup.js';
import { startCluster } from '../support/cluster.js';
import { freePort } from '../support/ports.js';

/** A request and a task that end only after the signal, and the task only after the server. */
const WORK = `
server.removeAllListeners('request').on('request', (request, response) => {
  console.log('requested');
  const respond = () => withLock(client, '/request', () => response.end('served'));
  if (server.listening) process.once('SIGTERM', () => setImmediate(respond));
  else void respond();
});
void withLock(client, '/task', async ({ signal }) => {
  console.log('working');
  await once(server, 'close');
  await sleep(100, null, { signal });
}).then(() => console.log('finished'));`;
const IMPORTS = `import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { withLock } from '@zkl/client-sdk';`;

test('the service answers accepted requests, ends their connections, and lets a task finish', async () => {
  await using cleanup = new Cleanup();
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  const block = blocksOf(await readPage('docs/shutdown.md')).find((each) => each.text.includes('createServer'))!;
  const program = block.text.replace('listen(process.env.PORT);', `listen(process.env.PORT, '127.0.0.1');${WORK}`);
  await project.save('service.mjs', `${IMPORTS}\n${program}`);
  const [port, agent] = [await freePort(), new Agent({ keepAlive: true })];
  const service = project.start(`PORT=${port} ZKL_ENDPOINTS=${cluster.endpoints.join()} exec node service.mjs`);
  const request = (): Promise<string> =>
    new Promise((resolve, reject) => {
      get({ host: '127.0.0.1', port, agent }, (response) => {
        resolve(text(response).then((body) => `${body} ${response.headers.connection}`));
      }).on('error', reject);
    });
  await service.printed('working');
  const accepted = request();
  await service.printed('requested');

  service.kill('SIGTERM');

  expect([await accepted, await request()]).toEqual(['served keep-alive', 'served close']);
  expect([await service.exited, service.output()]).toEqual([0, expect.stringContaining('finished')]);
});
