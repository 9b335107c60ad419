/** One client that holds many locks. Its parent process controls it. */
import { once } from 'node:events';
import type * as Sdk from '@zkl/client-sdk';

/** What the benchmark sends to the holder. */
export type HolderCommand = 'acquire' | 'measure' | 'awaitLoss' | 'close';

/** The response to each command. */
export interface HolderReport {
  readonly lostCount: number;
  /** After a garbage collection for `measure`. */
  readonly heapBytes: number;
}

const IN_FLIGHT = 256;

const [module = '', endpoints = '', count = ''] = process.argv.slice(2);
const { createClient, withLock } = (await import(module)) as typeof Sdk;
const client = createClient({ endpoints: endpoints.split(','), logger: false, drainTimeoutMs: 120_000 });
const losses = new EventTarget();
let lostCount = 0;

/** Resolves when the lock is held. It is released when its signal is aborted. */
function hold(path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    withLock(client, path, ({ signal }) => {
      resolve();
      return new Promise<void>((release) => signal.addEventListener('abort', () => release()));
    }).catch((error: Error) => {
      reject(error);
      lostCount += 1;
      losses.dispatchEvent(new Event('loss'));
    });
  });
}

async function acquire(): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < Number(count)) await hold(`/rooms/${next++}`);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
}

async function onCommand(command: HolderCommand): Promise<void> {
  if (command === 'acquire') await acquire();
  if (command === 'measure') globalThis.gc?.();
  if (command === 'awaitLoss' && lostCount === 0) await once(losses, 'loss');
  if (command === 'close') await client.close();
  const report: HolderReport = { lostCount, heapBytes: process.memoryUsage().heapUsed };
  process.send?.(report);
}

process.once('disconnect', () => process.exit());
process.on('message', (command: HolderCommand) => void onCommand(command));
