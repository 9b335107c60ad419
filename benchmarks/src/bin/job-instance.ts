/** One instance of a service with a job for each tenant. Its parent process controls it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@zkl/client-sdk';

/** What the benchmark sends to an instance. */
export type InstanceCommand =
  | { readonly kind: 'set'; readonly rows: readonly Sdk.JobDefinition[] }
  | { readonly kind: 'close' | 'measure' | 'collect' };

/** The start of a run. */
export interface JobStart {
  readonly name: string;
  readonly scheduledAt: number;
  readonly delayMs: number;
}

/** The response to each command. */
export interface InstanceReport {
  /** Since the previous report. */
  readonly starts: readonly JobStart[];
  /** The longest delay of the event loop since the previous report. */
  readonly blockedMs: number;
  readonly rssBytes: number;
  /** The heap after a full garbage collection, for `collect`. Otherwise 0. */
  readonly heapBytes: number;
}

const RUN_MS = 500;
const TICK_MS = 50;

const [module = '', endpoints = ''] = process.argv.slice(2);
const { createClient, scheduleEach } = (await import(module)) as typeof Sdk;
const client = createClient({ endpoints: endpoints.split(',') });
const starts: JobStart[] = [];
const jobs = scheduleEach(client, 'tenants', {}, ({ name, scheduledAt }) => {
  starts.push({ name, scheduledAt: scheduledAt.getTime(), delayMs: Date.now() - scheduledAt.getTime() });
  return sleep(RUN_MS);
});

let blockedMs = 0;
let tickedMs = performance.now();
setInterval(() => {
  blockedMs = Math.max(blockedMs, performance.now() - tickedMs - TICK_MS);
  tickedMs = performance.now();
}, TICK_MS);

function liveHeapBytes(): number {
  globalThis.gc!();
  // This pause is the benchmark's own.
  tickedMs = performance.now();
  return process.memoryUsage().heapUsed;
}

async function onCommand(command: InstanceCommand): Promise<void> {
  if (command.kind === 'set') jobs.set(command.rows);
  if (command.kind === 'close') await client.close();
  const rssBytes = process.memoryUsage.rss();
  const heapBytes = command.kind === 'collect' ? liveHeapBytes() : 0;
  const report: InstanceReport = { starts: starts.splice(0), blockedMs, rssBytes, heapBytes };
  blockedMs = 0;
  process.send?.(report);
}

process.once('disconnect', () => process.exit());
process.on('message', (command: InstanceCommand) => void onCommand(command));
