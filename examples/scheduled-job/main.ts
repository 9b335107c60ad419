import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, schedule, Schedules, type Client, type ScheduledRun } from '@zkl/client-sdk';
import { openCluster } from './cluster.js';

await using cluster = await openCluster();
await using operator = createClient({ endpoints: cluster.endpoints });
const { path } = await operator.create('/scheduled-job-', null, { sequential: true });
const jobs = new Schedules(operator, path);

/** A run can repeat after a crash, so reports are stored under their scheduled time. */
const reports = new Set<number>();
let isPrinterBroken = true;

function report(machine: string, { scheduledAt, attempt }: ScheduledRun): void {
  if (isPrinterBroken) {
    isPrinterBroken = false;
    console.log(`${machine} fails: the printer is broken`);
    throw new Error('the printer is broken');
  }
  reports.add(scheduledAt.getTime());
  console.log(`${machine} generates a report in attempt ${attempt}`);
}

/** Every machine makes the same call. Here they all shut down after one report. */
async function runMachines(...names: string[]): Promise<void> {
  const clients: Client[] = [];
  await new Promise((resolve) => {
    for (const name of names) {
      const client = createClient({ endpoints: cluster.endpoints, name, logger: false });
      clients.push(client);
      schedule(client, 'report', { cron: '* * * * * *', retryDelayMs: 100, path }, (run) => {
        report(name, run);
        resolve(undefined);
      });
    }
  });
  await Promise.all(clients.map((client) => client.close()));
}

await runMachines('machine-1', 'machine-2', 'machine-3');
console.log('all machines are down for three seconds');
await sleep(3_000);
await runMachines('machine-4');

const { runs } = await jobs.get('report');
const outcomes = runs.slice(0, 3).map(({ outcome }) => outcome);
console.log(`on record: ${outcomes.join(', ')}`);
console.log(`reports: ${reports.size}`);
await operator.deleteRecursive(path);
