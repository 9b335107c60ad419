// Each instance registers an ephemeral znode. Bug: it accepts an existing one, which belongs to
// its previous session and disappears with it.
// Kind of bug: https://github.com/wglass/lighthouse/pull/11
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isZklError } from '@zkl/client-sdk';
import type { Scenario } from '@zkl/testing/simulation';
import { repeat } from '../../support.ts';
import { injectAndRecover, startService } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const observer = sim.cluster.client({ logger: false });
    await observer.create('/members');
    startService(sim, (p) => {
      const client = p.client();
      return repeat(p, async () => {
        await using session = await client.session();
        await session.create(`/members/${p.name}`, '', { mode: 'ephemeral' }).catch((error: unknown) => {
          if (isFixed || !isZklError(error, 'NODE_EXISTS')) throw error;
        });
        while (session.state !== 'expired' && !p.signal.aborted) await sleep(1_000);
      });
    });
    await injectAndRecover(sim);
    const { children } = await observer.listChildren('/members');
    assert.equal(children.length, 2, 'a running instance is not registered');
  };
}
