/** The surroundings of one test: a zkl server, a backend, and the instances that it starts. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createClient, Schedules } from '@zkl/client-sdk';
import { onTestFailed } from 'vitest';
import { runProgram } from '../../tools/run-program.ts';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { NEVER_MS, until } from '../support/until.ts';
import { Backend } from './backend.ts';
import { OFFLINE_ENVIRONMENT, type Framework } from './frameworks.ts';
import { Instance } from './instance.ts';

/** Writes only the files that differ, so that a watcher sees what an editor would cause. */
export async function save(project: string, framework: Framework, version: number): Promise<void> {
  for (const [name, text] of Object.entries(framework.files(version))) {
    const path = join(project, name);
    if ((await readFile(path, 'utf8').catch(() => undefined)) === text) continue;
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text);
  }
}

/** An environment without the user's settings, whose `ZKL_ENDPOINTS` nothing listens on. */
export async function environmentWithoutCluster(cleanup: Cleanup): Promise<NodeJS.ProcessEnv> {
  const home = await temporaryDirectory(cleanup);
  const ZKL_ENDPOINTS = `127.0.0.1:${await freePort()}`;
  return { ...OFFLINE_ENVIRONMENT, PATH: process.env['PATH'], HOME: home, PM2_HOME: home, ZKL_ENDPOINTS };
}

export async function openScene(cleanup: Cleanup, project: string, framework: Framework) {
  // No session expires, so whatever waits for a session timeout fails the test.
  const timing = { minSessionTimeoutMs: NEVER_MS, maxSessionTimeoutMs: NEVER_MS };
  const { server, baseUrl } = await startServer(cleanup, { timing });
  const client = cleanup.use(createClient({ endpoints: [baseUrl] }));
  await client.put('/config/flags', JSON.stringify({ checkout: 'new' }));
  const schedules = new Schedules(client);
  const backend = new Backend();
  const BACKEND_URL = await backend.listen(cleanup);
  const withoutCluster = await environmentWithoutCluster(cleanup);
  const env = { ...withoutCluster, ZKL_ENDPOINTS: baseUrl, BACKEND_URL, REPORT_URL: `${BACKEND_URL}/report` };
  await save(project, framework, 0);

  const job = () => schedules.get(framework.job);
  return {
    server,
    client,
    backend,
    job,
    async start(args: readonly string[], overrides: NodeJS.ProcessEnv = {}): Promise<Instance> {
      const instance = new Instance(cleanup, args, project, { ...env, ...overrides, PORT: String(await freePort()) });
      onTestFailed(() => void process.stderr.write(`node ${args.join(' ')} wrote:\n${instance.output}\n`));
      return instance;
    },
    run: (args: readonly string[]) => runProgram(process.execPath, args, { cwd: project, env }),
    async untilInstances(count: number): Promise<void> {
      const hasCount = async () => (await job().catch(() => undefined))?.instances.length === count;
      await until(`the job to have ${count} instances`, hasCount);
    },
    /** Starts a run, and resolves with its caller while it is running. */
    async startJob() {
      const before = backend.jobs.length;
      await schedules.runNow(framework.job);
      return until('the job to start', () => backend.jobs[before]);
    },
    untilJobEnded: () =>
      until('the outcome of the run', async () => {
        const [run] = (await job()).runs;
        return run?.outcome !== 'running' && run?.outcome !== 'waiting' && run;
      }),
  };
}
