/** One instance of a service with scheduled jobs. It reports their progress to its parent. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { STEP_MS, type Job, type Report, type Request, type Scheduler } from './protocol.ts';
import { settings } from './settings.ts';

const LIBRARIES = {
  zkl: () => import('./zkl.ts'),
  'pg-boss': () => import('./pg-boss.ts'),
  bullmq: () => import('./bullmq.ts'),
};

const library = await LIBRARIES[settings.library]();
let scheduler: Scheduler;

function report(message: Report): void {
  process.send!(message);
}

/** A step takes effect some time after the check of the signal, as a request to a service does. */
async function work(job: Job, signal: AbortSignal): Promise<void> {
  const attempt = { id: randomUUID(), job: job.name };
  report({ kind: 'began', ...attempt, atMs: Date.now() });
  try {
    for (let step = 0; step < job.steps; step++) {
      signal.throwIfAborted();
      await delay(STEP_MS);
      report({ kind: 'step', ...attempt, atMs: Date.now() });
    }
  } finally {
    report({ kind: 'ended', ...attempt, atMs: Date.now() });
  }
}

async function respond(request: Request): Promise<void> {
  if (request.kind === 'start') {
    scheduler = library.createScheduler(settings);
    await scheduler.start(request.jobs, work);
    return report({ kind: 'ready' });
  }
  if (request.kind === 'close') {
    await scheduler.close();
    return report({ kind: 'closed' });
  }
  // The library may not have reconnected yet after an outage. The parent then asks again.
  const hasOpenRun = await scheduler.hasOpenRun().catch((error: unknown) => {
    console.error(error);
    return true;
  });
  report({ kind: 'inspected', hasOpenRun });
}

process.on('message', (request: Request) => void respond(request));
process.once('SIGTERM', () => void scheduler.close().then(() => process.exit(0)));
report({ kind: 'loaded' });
