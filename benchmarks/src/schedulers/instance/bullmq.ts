import type { Scheduler, Settings } from './protocol.ts';
import { requireClient } from './settings.ts';

interface Queue {
  on(event: 'error', listener: (error: Error) => void): void;
  setGlobalConcurrency(limit: number): Promise<unknown>;
  getJobScheduler(id: string): Promise<object | undefined>;
  upsertJobScheduler(id: string, repeat: object, template: object): Promise<unknown>;
  getJobCountByTypes(...states: string[]): Promise<number>;
  close(): Promise<void>;
}
interface Worker {
  on(event: 'error', listener: (error: Error) => void): void;
  on(event: 'lockRenewalFailed', listener: (ids: string[]) => void): void;
  cancelJob(id: string): void;
  waitUntilReady(): Promise<unknown>;
  close(): Promise<void>;
}
type Processor = (job: unknown, token: string, signal: AbortSignal) => Promise<void>;
interface BullMq {
  readonly Queue: new (name: string, options: object) => Queue;
  readonly Worker: new (name: string, processor: Processor, options: object) => Worker;
}

const bullMq = requireClient('bullmq') as BullMq;

const TEMPLATE = { opts: { attempts: 3, removeOnComplete: 20, removeOnFail: 1_000 } };
const TUNED = { lockDuration: 10_000, stalledInterval: 1_000 };

/** BullMQ with a queue for each job, after its guides to production and to cancelling jobs. */
export function createScheduler({ ports, isTuned }: Settings): Scheduler {
  const address = { host: '127.0.0.1', port: ports[0] };
  const workerOptions = { connection: { ...address, maxRetriesPerRequest: null }, ...(isTuned && TUNED) };
  const queues: Queue[] = [];
  const workers: Worker[] = [];
  return {
    async start(jobs, work) {
      for (const job of jobs) {
        const queue = new bullMq.Queue(job.id, { connection: { ...address, enableOfflineQueue: false } });
        queues.push(queue);
        queue.on('error', ({ message }) => console.error(message));
        await queue.setGlobalConcurrency(1);
        const worker = new bullMq.Worker(job.id, (_job, _token, signal) => work(job, signal), workerOptions);
        workers.push(worker);
        worker.on('error', ({ message }) => console.error(message));
        worker.on('lockRenewalFailed', (ids) => ids.forEach((id) => worker.cancelJob(id)));
        await worker.waitUntilReady();
        // An upsert replaces an overdue run with the next one, so the worker must take it first.
        if (!isTuned || !(await queue.getJobScheduler(job.id)))
          await queue.upsertJobScheduler(job.id, { pattern: job.cron, tz: 'UTC' }, TEMPLATE);
      }
    },
    async hasOpenRun() {
      const counts = await Promise.all(queues.map((queue) => queue.getJobCountByTypes('active', 'waiting')));
      return counts.some((count) => count > 0);
    },
    async close() {
      await Promise.all(workers.map((worker) => worker.close()));
      await Promise.all(queues.map((queue) => queue.close()));
    },
  };
}
