// The leader moves delayed tasks to the znode of ready ones. Bug: it deletes a task before it
// writes the copy, so a crash between the two loses it.
// Kind of bug: https://github.com/rq/rq-scheduler/pull/222
import assert from 'node:assert/strict';
import type { Scenario } from '@zkl/testing/simulation';
import { expectFault } from '../../support.ts';
import { injectAndRecover, retry, startService, whileLeading } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const producer = sim.cluster.client({ logger: false });
    const times = [14_000, 37_000];
    for (const dueMs of times) await producer.put(`/delayed/${dueMs}`, 'reminder');
    startService(sim, (p) => {
      const client = p.client();
      return whileLeading(p, async () => {
        for (const { name } of (await client.listChildren('/delayed')).children) {
          if (Number(name) > sim.nowMs) continue;
          const task = await client.get(`/delayed/${name}`);
          const remove = () => client.delete(`/delayed/${name}`).catch(expectFault);
          if (!isFixed) await remove();
          await retry(() => client.put(`/ready/${name}`, task.text()));
          if (isFixed) await remove();
        }
      });
    });
    await injectAndRecover(sim);
    for (const dueMs of times) assert.ok(await producer.exists(`/ready/${dueMs}`), 'a task was lost');
  };
}
