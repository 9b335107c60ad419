/** Runs the web service of docs/shutdown.md as a real process. */
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { ServiceDirectory } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';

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
import { ServiceDirectory, withLock } from '@zkl/client-sdk';`;

const PAGE = await readPage('docs/shutdown.md');
const SAMPLE = blocksOf(PAGE).find((block) => block.text.includes('createServer'))!.text;

/** Starts the sample, with `setUp` before its wait for a signal. */
async function startService(cleanup: Cleanup, setUp: string, sample = SAMPLE) {
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  const program = sample.replace('listen(process.env.PORT);', `listen(process.env.PORT, '127.0.0.1');${setUp}`);
  await project.save('service.mjs', `${IMPORTS}\n${program}`);
  const port = await freePort();
  const service = project.start(`PORT=${port} ZKL_ENDPOINTS=${cluster.endpoints.join()} exec node service.mjs`);
  return { cluster, port, service };
}

test('the service answers accepted requests, ends their connections, and lets a task finish', async () => {
  await using cleanup = new Cleanup();
  // With a limit, Node.js counts requests, and refuses those beyond a limit that is lowered.
  const { port, service } = await startService(cleanup, `server.maxRequestsPerSocket = 1_000;${WORK}`);
  const agent = new Agent({ keepAlive: true });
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

test('the exit code is 1 if close() has given up on a function', async () => {
  await using cleanup = new Cleanup();
  const stuck = `void withLock(client, '/lock', () => new Promise(() => console.log('working')));`;
  // The grace period and the time that depends on it are a minute shorter.
  const sooner = SAMPLE.replaceAll(/\b6(\d)_(\d{3})\b/g, (_, seconds, ms) => String(Number(`${seconds}${ms}`)));
  const { service } = await startService(cleanup, stuck, sooner);
  await service.printed('working');
  service.kill('SIGTERM');
  expect([await service.exited, service.output()]).toEqual([1, expect.not.stringMatching(/^\w*Error/m)]);
});

test('the service still accepts connections when a caller sees its withdrawal', async () => {
  await using cleanup = new Cleanup();
  const announce = `const announcement = new ServiceDirectory(client, '/services').announce('mail', 'a', 1);`;
  const [, withdraw] = /`(void announcement.+?)`/.exec(PAGE)!;
  const sample = SAMPLE.replace("'SIGINT', stop));", `$&${withdraw}`);
  const { cluster, port, service } = await startService(cleanup, announce, sample);
  await using mail = await new ServiceDirectory(cluster.client(), '/services').follow('mail');
  await until('the announcement', () => mail.instances().length === 1);

  service.kill('SIGTERM');
  await until('the withdrawal', () => mail.instances().length === 0);

  const response = await fetch(`http://127.0.0.1:${port}`);
  expect(await response.text()).toBe('served');
  expect(await service.exited, service.output()).toBe(0);
});
