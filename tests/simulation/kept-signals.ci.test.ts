import { setTimeout as sleep } from 'node:timers/promises';
import { withLock, withPartitions, type Client } from '@zkl/client-sdk';
import { MultiLock } from '@zkl/client-sdk/recipes/multi-lock';
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';

type Use = (client: Client, work: (held: { signal: AbortSignal }) => Promise<void>) => Promise<unknown>;

const USES: Record<string, Use> = {
  withLock: (client, work) => withLock(client, '/lock', work),
  withPartitions: (client, work) => withPartitions(client, '/orders', 1, work),
  MultiLock: async (client, work) => work(await new MultiLock(await client.session(), ['/a', '/b']).acquire()),
};

test.each(Object.entries(USES))(
  'a destructured signal of %s is aborted in the first timer after a pause',
  async (_, use) => {
    const seen: string[] = [];
    await simulate(
      async (sim) => {
        sim.process('a', (p) => {
          const db = p.remote({ work: () => undefined });
          const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
            for (let isLate = false; !isLate;) {
              const startMs = sim.nowMs;
              void db.work();
              await sleep(100);
              isLate = sim.nowMs - startMs > 10_000;
            }
            try {
              signal.throwIfAborted();
              seen.push('not aborted');
            } catch (error) {
              seen.push(error === signal.reason ? 'aborted' : 'another error');
            }
          };
          return use(p.client(), work).catch(() => undefined);
        });
        await sim.faults(5_000, ['pause']);
        await sim.sleep(1_000);
      },
      { seeds: 3, ioTimeoutMs: 240_000 },
    );
    expect(new Set(seen)).toEqual(new Set(['aborted']));
  },
);
