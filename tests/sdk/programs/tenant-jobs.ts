/** A service with a job for each tenant of a live value. It writes each call to a journal. */
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, jsonCodec, liveValue, scheduleEach, type JobDefinition } from '@zkl/client-sdk';

const [endpoints = '', journal = '', instance = ''] = process.argv.slice(2);
const client = createClient({ endpoints: endpoints.split(','), name: instance, drainTimeoutMs: 2_000, logger: false });
process.once('SIGTERM', () => void client.close());
const busy = await liveValue(client, '/busy', { schema: jsonCodec<string[]>(), default: [] });
const tenants = await liveValue(client, '/tenants', { schema: jsonCodec<JobDefinition[]>(), default: [] });

const jobs = scheduleEach(client, 'tenants', {}, async ({ name, scheduledAt, token, signal }) => {
  // Appends are atomic, so the journal has the true order of all processes' lines.
  const note = (step: string): void => appendFileSync(journal, `${step} ${name} ${scheduledAt.getTime()} ${token}\n`);
  note('start');
  do {
    await sleep(200);
    signal.throwIfAborted();
    note('work');
  } while (busy.value.includes(name));
  note('end');
});
jobs.set(tenants.value);
tenants.onChange((list) => void jobs.set(list));
