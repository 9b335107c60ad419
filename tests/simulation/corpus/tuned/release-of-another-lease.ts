// Instances flush usage under a lease in a cache. Bug: the release checks the owner and deletes in
// two calls, so it can delete the next owner's lease.
// Kind of bug: https://github.com/BerriAI/litellm/issues/21225
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scenario } from '@zkl/testing/simulation';
import { repeat } from '../../support.ts';
import { startService } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    let lease = { owner: '', untilMs: 0 };
    const leases = {
      owner: () => (lease.untilMs > sim.nowMs ? lease.owner : undefined),
      take(owner: string) {
        if (leases.owner() === undefined) lease = { owner, untilMs: sim.nowMs + 8_000 };
        return lease.owner === owner;
      },
      remove(caller: string, onlyIfOwner: boolean) {
        if (onlyIfOwner && leases.owner() !== caller) return;
        assert.equal(leases.owner() ?? caller, caller, 'the lease of another owner was deleted');
        lease.untilMs = 0;
      },
    };
    startService(sim, (p) => {
      const [cache, db] = [p.remote(leases), p.remote({ flushBatch: () => undefined })];
      const flush = async (): Promise<void> => {
        const id = randomUUID();
        if (!(await cache.take(id))) return;
        for (let batch = 0; batch < 6; batch++) await db.flushBatch().then(() => sleep(500));
        if ((await cache.owner()) === id) await cache.remove(id, isFixed);
      };
      return repeat(p, flush, 9_000);
    });
    await sim.faults(60_000);
  };
}
