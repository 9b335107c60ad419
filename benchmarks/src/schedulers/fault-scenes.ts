import { setTimeout as delay } from 'node:timers/promises';
import type { InstanceProcess } from './instance-process.ts';
import type { Job } from './instance/protocol.ts';
import { JOB_AT_FAULT, LONG_JOB } from './jobs.ts';
import type { Fault } from './outcome.ts';
import type { Service } from './service.ts';
import type { Store } from './systems.ts';

/** A fault that is injected into a service whose jobs are about to be due. */
export interface Scene {
  readonly title: string;
  inject(service: Service, jobs: readonly Job[], store: Store): Promise<Fault>;
}

/** The time after which a supervisor restarts a process. */
const RESTART_MS = 2_000;

export const SCENES: Readonly<Record<string, Scene>> = {
  killed: {
    title: 'killed instance',
    async inject(service, jobs) {
      const runner = await busyRunner(service);
      const atMs = Date.now();
      await runner.kill();
      await delay(RESTART_MS);
      await service.spawn().start(jobs);
      return { atMs };
    },
  },
  frozen: {
    title: 'frozen instance',
    async inject(service) {
      const runner = await busyRunner(service);
      const atMs = Date.now();
      runner.signal('SIGSTOP');
      // A freeze of a fixed length would outlast the timeout of only some systems.
      await service.until('a takeover', () => service.attempts.filter(({ job }) => job === LONG_JOB).length > 1);
      await delay(2_000);
      runner.signal('SIGCONT');
      return { atMs };
    },
  },
  'store-restart': storeOutage(RESTART_MS),
  'store-outage': storeOutage(15_000),
  down: {
    title: 'all instances down',
    async inject(service, jobs) {
      await delayUntil(jobs[0]!.dueAtMs - 2_000);
      const [old, atMs] = [service.alive, Date.now()];
      await Promise.all(old.map((instance) => instance.stop()));
      await delayUntil(jobs.at(-1)!.dueAtMs + 2_000);
      const instancesBackAtMs = Date.now();
      await Promise.all(old.map(() => service.spawn().start(jobs)));
      return { atMs, instancesBackAtMs };
    },
  },
  deploy: {
    title: 'rolling deploy',
    async inject(service, jobs) {
      const runner = await busyRunner(service);
      const atMs = Date.now();
      for (const old of new Set([runner, ...service.alive]))
        await Promise.all([old.stop(), service.spawn().start(jobs)]);
      return { atMs };
    },
  },
};

function storeOutage(downMs: number): Scene {
  return {
    title: `server killed, down ${downMs / 1_000} s`,
    async inject(service, _jobs, store) {
      await busyRunner(service);
      await store.kill();
      const atMs = Date.now();
      await delay(downMs);
      await store.restart();
      return { atMs, serverBackAtMs: Date.now() };
    },
  };
}

/** Waits for the time of the fault, and returns the instance that runs the long job. */
async function busyRunner(service: Service): Promise<InstanceProcess> {
  await service.until('the first runs', () =>
    [LONG_JOB, JOB_AT_FAULT].every((name) => service.attempts.some(({ job }) => job === name)),
  );
  await delay(300);
  const runner = service.alive.find(({ runningJobs }) => runningJobs.includes(LONG_JOB));
  if (runner === undefined) throw new Error('The long job ended before the fault');
  return runner;
}

function delayUntil(atMs: number): Promise<void> {
  return delay(Math.max(0, atMs - Date.now()));
}
