/**
 * A service that uses a lock, a leader, a scheduled job, partitions, a live value and an
 * announcement. Its work cannot be cancelled, and it exits as soon as its client has closed.
 */
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import {
  createClient,
  isZklError,
  jsonCodec,
  leaderTerms,
  liveValue,
  runOnce,
  ServiceDirectory,
  withLock,
  withPartitions,
} from '@zkl/client-sdk';

const [endpoints = '', journal = ''] = process.argv.slice(2);
const client = createClient({
  endpoints: endpoints.split(','),
  timeoutMs: 60_000,
  sessionTimeoutMs: 120_000,
  drainTimeoutMs: 60_000,
});
process.once('SIGTERM', () => void client.close().then(() => process.exit(0)));
const workMs = await liveValue(client, '/work-ms', { schema: jsonCodec<number>(), default: 150 });

/** Appends are atomic, so the journal has the true order of all processes' lines. */
async function work(name: string): Promise<void> {
  appendFileSync(journal, `start ${name}\n`);
  await delay(workMs.value);
  await client.put('/last-work', name);
  appendFileSync(journal, `${client.state === 'closed' ? 'drained' : 'end'} ${name}\n`);
}

async function untilClosed(step: () => Promise<unknown>): Promise<void> {
  try {
    for (;;) await step();
  } catch (error) {
    if (!isZklError(error, 'CLIENT_CLOSED')) throw error;
  }
}

void untilClosed(() => withLock(client, '/lock', () => work('lock')));
void untilClosed(() => {
  const slot = Math.floor(Date.now() / 150);
  return runOnce(client, 'job', slot, () => work(`job-${slot}`), { keepMs: 86_400_000 }).then(() => delay(10));
});
void withPartitions(client, '/partitions', 3, async ({ partition, signal }) => {
  while (!signal.aborted) await work(`partition-${partition}`);
});
await new ServiceDirectory(client, '/services').announce('app', String(process.pid), {}).ready;
for await (const { signal } of leaderTerms(client, '/leader')) while (!signal.aborted) await work('leader');
