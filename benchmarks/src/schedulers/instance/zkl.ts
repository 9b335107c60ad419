import { createClient, schedule, Schedules } from '@zkl/client-sdk';
import type { Scheduler, Settings } from './protocol.ts';

/** A job gets half of this time to finish during a deploy. */
const TUNED = { drainTimeoutMs: 50_000 };

/** zkl with its defaults. */
export function createScheduler({ ports, isTuned }: Settings): Scheduler {
  const client = createClient({ endpoints: ports.map((port) => `127.0.0.1:${port}`), ...(isTuned && TUNED) });
  return {
    async start(jobs, work) {
      await Promise.all(
        jobs.map((job) => schedule(client, job.id, { cron: job.cron }, ({ signal }) => work(job, signal)).ready),
      );
    },
    async hasOpenRun() {
      const jobs = await new Schedules(client).list();
      return jobs.flatMap(({ runs }) => runs).some(({ outcome }) => outcome === 'running' || outcome === 'waiting');
    },
    close: () => client.close(),
  };
}
