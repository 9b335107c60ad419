/**
 * Runs the code blocks of docs/frameworks.md and of the NestJS adapter's README in the real
 * frameworks. The server lets no session expire, so a shutdown that relies on the session timeout
 * fails. The first run installs the frameworks into `~/.cache/zkl/frameworks`, which you may
 * delete.
 */
// The manual's programs in real frameworks, with zkl installed from its tarballs.
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../tools/run-program.ts';
import { Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { FRAMEWORKS } from './frameworks.ts';
import { createProject, packClients } from './install.ts';
import { COMPILE_MS, type Instance } from './instance.ts';
import { environmentWithoutCluster, openScene, save } from './scene.ts';

const SAVES = 20;
const CALLERS = 4;
const ORDERS_MAX = 5_000;

const shared = new Cleanup();
let tarballs: string[];
beforeAll(async () => void (tarballs = await packClients(shared)), COMPILE_MS);
afterAll(() => shared[Symbol.asyncDispose]());

/** Keeps several orders in flight at an instance, until the result is called. */
function sendOrders(instance: Instance): () => Promise<unknown> {
  let left = ORDERS_MAX;
  const callers = Array.from({ length: CALLERS }, async () => {
    while (left-- > 0) if ((await instance.send('POST', '/orders')) === undefined) await delay(100);
  });
  onTestFinished(() => void (left = 0));
  return () => {
    left = 0;
    return Promise.all(callers);
  };
}

describe.each(FRAMEWORKS)('$name', { tags: ['signals'], timeout: COMPILE_MS }, (framework) => {
  const { build, development, onSave, production } = framework;
  const instancesPerStart = production?.reload === undefined ? 1 : 2;
  let project: string;

  beforeAll(async () => {
    project = await createProject(shared, framework.dependencies, tarballs);
    await save(project, framework, 0);
    const env = await environmentWithoutCluster(shared);
    for (const args of build) await runProgram(process.execPath, args, { cwd: project, env, timeout: COMPILE_MS });
  }, 2 * COMPILE_MS);

  const deployed = () => production?.start(project) ?? development;

  it("serves the cluster's flag, follows it, and ends on Ctrl-C", async () => {
    await using cleanup = new Cleanup();
    const scene = await openScene(cleanup, project, framework);
    const instance = await scene.start(deployed());
    expect(await instance.untilResponse('GET', '/')).toContain('The checkout is new');
    await scene.client.put('/config/flags', JSON.stringify({ checkout: 'newer' }));
    await instance.untilResponse('GET', '/', 'The checkout is newer');
    await scene.untilInstances(instancesPerStart);
    await instance.pressCtrlC();
    if (production !== undefined) await scene.untilInstances(0);
  });

  if (production !== undefined) {
    const { reload, signal } = production;

    it('fails no accepted request, uses up no attempt and hands leadership over in a rolling deploy', async () => {
      await using cleanup = new Cleanup();
      const scene = await openScene(cleanup, project, framework);
      const { jobs, leaders } = scene.backend;
      const serve = async () => {
        const instance = await scene.start(deployed());
        await instance.untilResponse('GET', '/');
        return { instance, stopOrders: sendOrders(instance) };
      };
      const old = await Promise.all(reload === undefined ? [serve(), serve()] : [serve()]);
      const all = [...old];
      await scene.untilInstances(2);
      const first = await scene.startJob();
      const leader = await until('a leader', () => leaders[0]);
      const oldNames = (await scene.job()).instances;

      for (const { instance, stopOrders } of old) {
        if (reload === undefined) all.push(await serve());
        await until('requests that wait for the lock', () => instance.pending > 1);
        if (reload === undefined) {
          // A load balancer sends no more requests to an instance that it stops.
          void stopOrders();
          process.kill(instance.pid, signal);
          await instance.untilEnded();
        } else {
          await scene.run(reload);
        }
      }

      await scene.untilInstances(2);
      expect((await scene.job()).instances.filter((name) => oldNames.includes(name))).toEqual([]);
      await until('a new instance to lead', () => isAlive(leaders.at(-1)!.pid));
      await until('a new instance to run the job', () => isAlive(jobs.at(-1)!.pid));
      expect([first, leader].filter(({ pid }) => isAlive(pid))).toEqual([]);
      scene.backend.finishJob();
      expect(await scene.untilJobEnded()).toMatchObject({ outcome: 'succeeded', attempts: 1 });
      await Promise.all(all.map(({ stopOrders }) => stopOrders()));
      expect(all.flatMap(({ instance }) => instance.failures)).toEqual([]);
    });

    it('lets a job of one second finish in an instance that is stopped', async () => {
      await using cleanup = new Cleanup();
      const scene = await openScene(cleanup, project, framework);
      const instance = await scene.start(deployed());
      await instance.untilResponse('GET', '/');
      await scene.untilInstances(instancesPerStart);
      const { pid } = await scene.startJob();
      process.kill(pid, signal);
      await delay(1_000);
      scene.backend.finishJob();
      expect(await scene.untilJobEnded()).toMatchObject({ outcome: 'succeeded', attempts: 1 });
      expect(scene.backend.jobs).toHaveLength(1);
      await until('the instance to exit', () => !isAlive(pid));
    });
  }

  it(`has one instance of the job after ${SAVES} saves, with the current code`, async () => {
    await using cleanup = new Cleanup();
    const scene = await openScene(cleanup, project, framework);
    const instance = await scene.start(development);
    for (let version = 0; version <= SAVES; version += 1) {
      await save(project, framework, version);
      await instance.untilResponse('POST', '/orders', JSON.stringify({ version }));
    }
    const version = onSave === 'keep' ? 0 : SAVES;
    await until(`a leader of version ${version}`, () => scene.backend.leaders.at(-1)?.version === version);
    await scene.untilInstances(1);
    expect(await scene.startJob()).toMatchObject({ version });
    expect(instance.output).not.toMatch(/ZKL_\w+\]/);
    await instance.pressCtrlC();
  });

  if (onSave === 'reload') {
    it('keeps no old client after saves that overlap the shutdown of a running job', async () => {
      await using cleanup = new Cleanup();
      const scene = await openScene(cleanup, project, framework);
      const instance = await scene.start(development);
      await instance.untilResponse('GET', '/');
      await scene.untilInstances(1);
      await scene.startJob();
      const pages = [];
      for (const version of [1, 2, 3]) {
        const before = instance.output.length;
        await save(project, framework, version);
        await until('the save to be noticed', () => instance.output.includes('reload', before));
        pages.push(instance.send('GET', '/'));
        // This delay only makes the overlap likely: a reload starts well within it.
        await delay(300);
      }
      await Promise.all(pages);
      await instance.untilResponse('GET', '/');
      await until('the current code to repeat the job', () => scene.backend.jobs.at(-1)?.version === 3);
      await scene.untilInstances(1);
    });
  }

  describe.each(production === undefined ? ['development'] : ['development', 'production'])('in %s', (mode) => {
    const command = () => (mode === 'production' ? deployed() : development);

    it('ends on Ctrl-C while a request waits for a server that is gone', async () => {
      await using cleanup = new Cleanup();
      const scene = await openScene(cleanup, project, framework);
      const instance = await scene.start(command());
      await instance.untilResponse('POST', '/orders');
      await scene.client.close();
      await scene.server.stop();
      const order = instance.send('POST', '/orders');
      await until('the request to be accepted', () => instance.pending === 1);
      await instance.pressCtrlC();
      expect(await order).toBeUndefined();
    });

    it('ends on Ctrl-C if it has never reached a server', async () => {
      await using cleanup = new Cleanup();
      const scene = await openScene(cleanup, project, framework);
      const ZKL_ENDPOINTS = `127.0.0.1:${await freePort()}`;
      const instance = await scene.start(command(), { ZKL_ENDPOINTS });
      const hasWarned = async () => {
        if (instance.pending === 0) void instance.send('GET', '/');
        return instance.output.includes(ZKL_ENDPOINTS) || delay(100, false);
      };
      await until('the warning about the server', hasWarned, COMPILE_MS);
      // Express refuses this request, because it does not listen before it has its flags.
      let isRefused = false;
      void instance.send('GET', '/').then(() => (isRefused = true));
      await until('a request that waits for the flags', () => isRefused || instance.pending > 0);
      await expect(instance.pressCtrlC()).resolves.toBeUndefined();
    });
  });
});

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
