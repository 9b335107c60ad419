import * as zkl from '@zkl/client-sdk';
import type { WorldClient } from '../client.ts';

/** So far above the delays of a scenario that no wait reaches its bound, and no write times out. */
export const TIMEOUT_MS = 20_000;

/** A client that gives or receives work. */
export interface Participant {
  readonly program: WorldClient;
  readonly client: zkl.Client;
  readonly session: zkl.Session;
}

export type Use = (participant: Participant, path: string, fn: () => Promise<void>) => Promise<unknown>;

/** `give` hands work on after its function. `receive`, by default the same, then calls its own. */
export const RECIPES: Readonly<Record<string, readonly [give: Use, receive?: Use]>> = {
  lock: [({ client }, path, fn) => zkl.withLock(client, path, fn, { sessionTimeoutMs: TIMEOUT_MS })],
  term: [({ session }, path, fn) => during(new zkl.LeaderElection(session, path).lead(), fn)],
  permit: [({ session }, path, fn) => during(new zkl.Semaphore(session, path, 1).acquire(), fn)],
  lease: [
    async ({ client }, path, fn) => {
      const options = { ttlMs: TIMEOUT_MS, timeoutMs: TIMEOUT_MS, waitMs: Infinity };
      const { lease } = (await zkl.acquireLease(client, path, options)) as zkl.HeldLease;
      await fn();
      await zkl.releaseLease(client, lease, { timeoutMs: TIMEOUT_MS });
    },
  ],
  item: [
    ({ session }, path, fn) => fn().then(() => new zkl.Queue(session, path).put('')),
    ({ session }, path, fn) => during(new zkl.Queue(session, path).take(), fn),
  ],
  barrier: [
    async ({ session }, path, fn) => {
      const barrier = new zkl.Barrier(session, path);
      await barrier.raise().then(fn);
      await barrier.lift();
    },
    ({ session }, path, fn) => new zkl.Barrier(session, path).wait().then(fn),
  ],
  job: [
    ({ session }, path, fn) => zkl.runOnce(session, 'job', 1, fn, { keepMs: 86_400_000, path }),
    ({ session }, path, fn) => zkl.runOnce(session, 'job', 1, () => undefined, { keepMs: 86_400_000, path }).then(fn),
  ],
};

export async function during(acquiring: Promise<{ release(): Promise<void> }>, fn: () => Promise<void>): Promise<void> {
  const holding = await acquiring;
  await fn();
  await holding.release();
}

/** Starts one side of a handover in the participant's process. */
export function start(participant: Participant, use: Use, path: string, fn: () => Promise<void>): void {
  const { program } = participant;
  program.process.soon(() => program.act(path, async () => void (await use(participant, path, fn))));
}
