import type { Socket } from 'node:net';
import type { ProcessCluster } from '@zkl/cli/cluster';
import type { Client, Session } from '@zkl/client-sdk';
import pLimit from 'p-limit';
import { scatteredName } from '../fleet/fleet-events.ts';
import type { Fleet, Watcher } from '../fleet/fleet.ts';
import type { Cleanup } from '../cleanup.ts';

/** What one run of a scene works with. The runs of a scene share their cluster. */
export interface Run {
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly fleet: Fleet;
  /** Opens a connection to the server that led when the run began. */
  readonly dial: () => Socket;
  readonly size: number;
  readonly isFirst: boolean;
  /** Is disposed of after the run. */
  readonly cleanup: Cleanup;
  /** Records the turns that `action` causes. A run calls it once. */
  readonly measure: (action: () => Promise<Outcome | void>) => Promise<void>;
}

/** What only the scene knows about a run. */
export interface Outcome {
  readonly watchers?: readonly Watcher[];
  readonly unregistered?: number;
  readonly lastLockMs?: number;
}

/** One kind of work that could fill a turn. */
export interface Scene {
  /** Completes a phrase that begins with the size. */
  readonly title: string;
  /** The default size, which is within the default limits. */
  readonly size: number;
  /** The servers' policy at their start. It implies TLS. */
  readonly policy?: string;
  play(run: Run): Promise<void>;
}

type CreateOptions = Parameters<ReturnType<Client['transaction']>['create']>[2];

const STEPS_MAX = 1_000;
const TRANSACTION_BYTES_MAX = 1_000_000;

/** Creates `count` znodes: `path` and its children. */
export async function fill(
  calls: Client | Session,
  path: string,
  count: number,
  { valueBytes = 32, ...options }: CreateOptions & { readonly valueBytes?: number } = {},
): Promise<void> {
  await calls.create(path, '', { parents: true });
  const value = new Uint8Array(valueBytes);
  const steps = Math.min(STEPS_MAX, Math.floor(TRANSACTION_BYTES_MAX / valueBytes));
  const firsts = Array.from({ length: Math.ceil((count - 1) / steps) }, (_, index) => 1 + index * steps);
  await pLimit(3).map(firsts, (first) => {
    const transaction = calls.transaction();
    for (let index = first; index < Math.min(count, first + steps); index++)
      transaction.create(`${path}/${scatteredName(index)}`, value, options);
    return transaction.commit();
  });
}
