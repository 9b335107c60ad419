/** A service with a short and a long job, which write what they do to a journal. */
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, schedule } from '@zkl/client-sdk';

const [endpoints = '', journal = '', tag] = process.argv.slice(2);
const client = createClient({
  endpoints: endpoints.split(','),
  logger: false,
  sessionTimeoutMs: 2_000,
  drainTimeoutMs: 600,
});
process.once('SIGTERM', () => void client.close());

const jobs = [
  { name: 'short', cron: '* * * * * *', steps: 1 },
  { name: 'long', cron: '*/3 * * * * *', steps: 30 },
].map(({ name, cron, steps }) =>
  schedule(client, name, { cron, retryDelayMs: 100 }, async ({ scheduledAt, lastSuccessAt, token, signal }) => {
    const times = { scheduledAt: scheduledAt.getTime(), lastSuccessAt: lastSuccessAt?.getTime(), startMs: Date.now() };
    for (let step = 0; step <= steps; step += 1) {
      const line = { name, tag, ...times, token: String(token), aliveMs: Date.now(), isComplete: step === steps };
      if (signal.aborted) return;
      appendFileSync(journal, `${JSON.stringify(line)}\n`);
      await sleep(50);
    }
  }),
);
await Promise.all(jobs.map(({ ready }) => ready));
process.stdout.write('ready\n');
