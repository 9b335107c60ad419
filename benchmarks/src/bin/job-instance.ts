/** One instance of many jobs that are due together. It reports each start to its parent process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, schedule } from '@zkl/client-sdk';

/** What an instance sends to the benchmark. */
export type InstanceReport =
  | { readonly kind: 'ready' }
  | { readonly kind: 'started'; readonly scheduledAt: number; readonly delayMs: number };

const [endpoints = '', path, count, cron = ''] = process.argv.slice(2);
const report = (message: InstanceReport): unknown => process.send?.(message);
const client = createClient({ endpoints: endpoints.split(',') });
process.once('disconnect', () => process.exit());

const jobs = Array.from({ length: Number(count) }, (_, index) =>
  schedule(client, `job-${index}`, { cron, path }, ({ scheduledAt }) => {
    report({ kind: 'started', scheduledAt: scheduledAt.getTime(), delayMs: Date.now() - scheduledAt.getTime() });
    return sleep(500);
  }),
);
await Promise.all(jobs.map(({ ready }) => ready));
report({ kind: 'ready' });
