import assert from 'node:assert/strict';
import { simulate } from '@zkl/testing/simulation';
import { runOnce, withLock, type Session } from '@zkl/client-sdk';
import { test, vi } from 'vitest';
import { repeat, startAll } from './support.ts';

test('a function starts with nine tenths of its session timeout, however long it was idle or queued', () =>
  simulate(
    async (sim) => {
      const leftMs: number[] = [];
      startAll(sim, (p) => {
        const client = p.client({ sessionTimeoutMs: 10_000 });
        const open = vi.spyOn(client, 'session');
        const work = (): Promise<void> => {
          leftMs.push((open.mock.settledResults.at(-1)!.value as Session).remainingMs);
          return sim.sleep(Math.random() * 3_000);
        };
        return repeat(p, () =>
          withLock(client, '/lock', work).then(() => runOnce(client, p.name, sim.nowMs, work, { keepMs: 86_400_000 })),
        );
      });
      await sim.faults(60_000, ['kill']);
      assert.ok(leftMs.length > 0 && Math.min(...leftMs) > 8_950, `only ${Math.min(...leftMs)} ms`);
    },
    { seeds: 3 },
  ));
