// A controller creates a machine for a request, and stores its id in a znode. Bug: the idempotency
// key is only in memory, so the next leader creates another machine.
// Kind of bug: https://github.com/aws-controllers-k8s/community/issues/2062
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { Scenario, SimulateOptions } from '@zkl/testing/simulation';
import { retry, startService, whileLeading } from '../service.ts';

export const options: SimulateOptions = { servers: 3 };

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const machines = new Set<string>();
    const provider = {
      requests: () => (sim.nowMs > 20_000 ? ['build'] : []),
      launch(key: string) {
        assert.equal(machines.add(key).size, 1, 'one request has two machines');
        return 'machine-1';
      },
    };
    startService(sim, (p) => {
      const [client, cloud] = [p.client(), p.remote(provider)];
      return whileLeading(p, async () => {
        for (const name of await cloud.requests()) {
          if (await client.exists(`/machines/${name}`)) continue;
          const key = isFixed ? name : randomUUID();
          const id = await retry(() => cloud.launch(key));
          await retry(() => client.put(`/machines/${name}`, id));
        }
      });
    });
    await sim.faults(60_000);
  };
}
