// Instances share an access token, and refresh it under a lock. Bug: the write has no condition,
// so a former holder replaces a newer token with a revoked one.
// Kind of bug: https://github.com/stacklok/toolhive/pull/6548
import assert from 'node:assert/strict';
import { withLock } from '@zkl/client-sdk';
import type { Scenario } from '@zkl/testing/simulation';
import { repeat } from '../../support.ts';
import { injectAndRecover, startService } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    let issued = 0;
    let stored = { serial: 0, untilMs: 15_000 };
    const provider = { refresh: () => ({ serial: ++issued, untilMs: sim.nowMs + 25_000 }) };
    const row = {
      isValid: () => stored.untilMs > sim.nowMs,
      save(next: typeof stored, onlyIfNewer: boolean) {
        if (onlyIfNewer && next.serial < stored.serial) return;
        assert.ok(next.serial > stored.serial, 'a revoked token replaced a valid one');
        stored = next;
      },
    };
    startService(sim, (p) => {
      const [client, db, oauth] = [p.client(), p.remote(row), p.remote(provider)];
      return repeat(p, async () => {
        if (await db.isValid()) return;
        await withLock(client, '/refresh', async ({ signal }) => {
          if (await db.isValid()) return;
          const next = await oauth.refresh();
          signal.throwIfAborted();
          await db.save(next, isFixed);
        });
      });
    });
    await injectAndRecover(sim);
  };
}
