// `zkl status --check` must find no problem while the guides and the examples run, busy or idle.
// The test of examples/service checks the same. The other examples embed their servers.
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { acquireLease, enqueue } from '@zkl/client-sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';
import { blocksOf, commandsOf, Project, readPage, ROOT, type Command } from './follow-page.ts';
import { buildExamples, hasTools } from './language-examples.ts';
import { expectQuietDuring, idle } from './quiet-status.ts';
import { run } from '../run-zkl.ts';

const GUIDES = [
  'locks',
  'leader',
  'live-configuration',
  'service-discovery',
  'partitions',
  'reference/recipes',
  'scheduled-jobs',
];

const shared = new Cleanup();
let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.of(shared, 3);
  // On a busy machine, the default would cause real elections.
  await cluster.serve(cluster.ids, '--timing-election-timeout-ms', '5000');
});
afterAll(() => shared[Symbol.asyncDispose]());

/** A service has several instances, so that some of them wait for the others. */
const startTwice = (project: Project, line: string): Command[] => [project.start(line), project.start(line)];

async function expectRunning(commands: readonly Command[]): Promise<void> {
  for (const { exited, output } of commands)
    expect(await Promise.race([exited, Promise.resolve('runs')]), output()).toBe('runs');
}

test('the short examples', { timeout: 900_000 }, async () => {
  const names = await readdir(join(ROOT, 'examples'));
  const environment = { ZKL_ENDPOINTS: cluster.endpoints.join() };
  let count = 0;
  await expectQuietDuring(cluster.endpoints, async () => {
    for (const name of names.filter((each) => !each.includes('.'))) {
      const hasMain = (await readdir(join(ROOT, 'examples', name))).includes('main.ts');
      if (!hasMain || !(await readPage(`examples/${name}/README.md`)).includes('ZKL_ENDPOINTS')) continue;
      const { code, stderr } = await run(`examples/${name}/main.ts`, [], { environment, timeoutMs: 240_000 });
      expect(code, stderr).toBe(0);
      count++;
    }
    await idle();
  });
  expect(count).toBeGreaterThanOrEqual(3);
});

test.skipIf(!hasTools)('the examples in Python and Go', { timeout: 900_000 }, async () => {
  await using cleanup = new Cleanup();
  const project = await buildExamples(cleanup);
  await project.run(`export ZKL_ENDPOINTS=${cluster.endpoints.join()}`);
  await expectQuietDuring(cluster.endpoints, async () => {
    const endless = ['python3 main.py', './app'].flatMap((program) =>
      ['watch /config', 'join /workers'].map((words) => project.start(`${program} ${words}`)),
    );
    await Promise.all(['python3 work.py', './app lock'].map((program) => project.run(`${program} /locks/report 3`)));
    await idle();
    await expectRunning(endless);
  });
});

/** Two instances of the queue worker, each for two queues, after one item has passed. */
async function startQueueWorkers(cleanup: Cleanup, project: Project): Promise<Command[]> {
  let sent = 0;
  const mailer = createServer((_, response) => void (sent++, response.end())).listen(0, '127.0.0.1');
  cleanup.add(() => void mailer.close().closeAllConnections());
  await once(mailer, 'listening');
  const { text } = blocksOf(await readPage('docs/recipes.md')).find((block) => block.text.includes('new Queue('))!;
  const [start, loop] = text.split(/^(?=for )/m) as [string, string];
  const work = loop
    .replace('await using session = await client.session();', '')
    .replace("'/mails'", 'path')
    .replace('https://example.org', `http://127.0.0.1:${(mailer.address() as AddressInfo).port}`);
  const program = `${start.replace('127.0.0.1:7001', cluster.endpoints.join())}
    const session = await client.session();
    await Promise.all(['/mails', '/sms'].map(async (path) => { ${work} }));`;
  expect(program).not.toContain('https:');
  await project.save('queues.mts', program);

  const client = cluster.client(...cluster.ids);
  const workers: Command[] = [];
  for (const count of [1, 2]) {
    workers.push(project.start('node queues.mts'));
    for (const path of ['/mails', '/sms'])
      await until(async () => (await client.exists(`${path}/takers`))?.numChildren === count);
  }
  await enqueue(client, '/sms', '{"id":"1"}');
  await until(() => sent === 1);
  return workers;
}

/** Two instances of the router, each of which owns one key and looks up the other. */
async function startOwners(): Promise<void> {
  type Host = (key: string, held: { signal: AbortSignal }, serve: (loaded: object) => void) => Promise<void>;
  const { createRouter } = (await import(join(ROOT, 'examples/rooms/router.ts'))) as {
    createRouter: (...given: [unknown, string, Host]) => (key: string, isForwarded: boolean) => Promise<unknown>;
  };
  const host: Host = async (_, { signal }, serve) => {
    serve({});
    await once(signal, 'abort');
  };
  const [a, b] = ['a', 'b'].map((address) => createRouter(cluster.client(...cluster.ids), address, host));
  await Promise.all([a!('one', false), b!('two', false)]);
  expect([await b!('one', false), await a!('two', false)]).toEqual(['a', 'b']);
}

test('the guides to the recipes', { timeout: 900_000 }, async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await project.linkPackages();
  await project.run(`export ZKL_ENDPOINTS=${cluster.endpoints.join()}`);
  await expectQuietDuring(cluster.endpoints, async () => {
    const services = await startQueueWorkers(cleanup, project);
    await startOwners();
    for (const name of GUIDES) {
      // A cancelled run counts as failed, which is a real problem.
      const page = (await readPage(`docs/${name}.md`)).replace(/^## Cancel a run$.*?(?=^## )/ms, '');
      const lines = blocksOf(page).flatMap(({ language, text }) => (language === 'sh' ? commandsOf(text) : []));
      const endless = lines.find((line) => line.includes('# runs, and prints'));
      // A job without an instance is a real problem, so its program must not stop.
      const replaceLine = (line: string): Promise<unknown> | undefined => {
        if (line !== endless || name !== 'scheduled-jobs') return undefined;
        const instances = startTwice(project, line);
        services.push(...instances);
        return until(() => instances.some(({ output }) => output().includes('report for')));
      };
      await project.follow(page, { replaceLine });
      if (endless !== undefined && name !== 'scheduled-jobs') services.push(...startTwice(project, endless));
    }
    await acquireLease(cluster.client(...cluster.ids), '/locks/upload', { ttlMs: 20_000 });
    await idle();
    await expectRunning(services);
  });
});
