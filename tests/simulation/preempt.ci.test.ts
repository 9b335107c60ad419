import { setTimeout as sleep } from 'node:timers/promises';
import { cancelLock, isZklError, withLock, type Client, type Held } from '@zkl/client-sdk';
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';

const LOCK = '/conversation';
/** A function that nobody cancels runs for this long. */
const RUN_MS = 120_000;

test('preempting calls never overlap, and the newest runs, through partitions and failovers', async () => {
  let cancellations = 0;
  await simulate(
    async (sim) => {
      const problems: string[] = [];
      const signals = new Map<bigint, AbortSignal>();
      const running = new Set<AbortSignal>();
      let isCalm = false;
      let open = 0;

      const run = async ({ signal, token }: Held): Promise<void> => {
        // Only a holder that has lost its session may still be stopping.
        if ([...running].some((other) => !other.aborted)) problems.push('two signals were not aborted');
        if (isCalm && running.size > 0) problems.push('two functions ran at once');
        signals.set(token, signal);
        running.add(signal);
        await sleep(RUN_MS, undefined, { signal }).catch(() => sleep(Math.random() * 500));
        running.delete(signal);
      };
      const send = async (client: Client, preempt: boolean, fn = run): Promise<void> => {
        open += 1;
        await withLock(client, LOCK, fn, { preempt }).catch((error: unknown) => {
          if (isZklError(error, 'CANCELLED')) cancellations += 1;
          else if (!isZklError(error, 'LOCK_LOST')) problems.push(String(error));
        });
        open -= 1;
      };
      const stop = async (client: Client): Promise<void> => {
        const [token, signal] = [...signals].at(-1) ?? [];
        const result = token && (await cancelLock(client, LOCK, { token }).catch(() => undefined));
        if (result && result.outcome === 'cancelled' && !signal!.aborted) problems.push('a stop was only claimed');
      };

      let isSending = true;
      for (const name of ['a', 'b', 'c'])
        sim.process(name, async (p) => {
          const client = p.client({ logger: false });
          while (isSending) {
            const choice = Math.random();
            void (choice < 0.2 ? stop(client) : send(client, choice < 0.8));
            await sleep(Math.random() < 0.5 ? Math.random() * 20 : Math.random() * 4_000);
          }
        });
      await sim.faults(30_000, ['partition', 'killLeader', 'outage']);
      await sim.sleep(15_000);
      isCalm = true;
      await sim.sleep(10_000);
      isSending = false;
      await sim.sleep(2_000);
      let hasRun = false;
      sim.process('newest', (p) => send(p.client(), true, async () => void (hasRun = running.size === 0)));
      await sim.sleep(5_000);
      expect({ problems, hasRun, open }).toEqual({ problems: [], hasRun: true, open: 0 });
    },
    { seeds: 8, ioTimeoutMs: 240_000 },
  );
  expect(cancellations).toBeGreaterThan(100);
});
