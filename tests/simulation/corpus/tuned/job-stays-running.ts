// The leader runs exports, and retries every call. Bug: nobody takes over an export whose worker
// has died.
// Kind of bug: https://github.com/tobymao/saq/issues/127
import assert from 'node:assert/strict';
import type { Scenario } from '@zkl/testing/simulation';
import { injectAndRecover, retry, startService, whileLeading } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const jobs = [12_000, 41_000].map((dueMs) => ({ dueMs, state: 'queued' }));
    const table = {
      find: (states: string[]) => jobs.findIndex(({ dueMs, state }) => dueMs < sim.nowMs && states.includes(state)),
      start(id: number) {
        if (jobs[id]!.state === 'queued') jobs[id]!.state = 'running';
      },
      finish: (id: number) => void (jobs[id]!.state = 'done'),
    };
    startService(sim, (p) => {
      const [db, bucket] = [p.remote(table), p.remote({ upload: (id: number) => id })];
      return whileLeading(p, async () => {
        const id = await db.find(isFixed ? ['queued', 'running'] : ['queued']);
        if (id < 0) return;
        await retry(() => db.start(id));
        await retry(() => bucket.upload(id));
        await retry(() => db.finish(id));
      });
    });
    await injectAndRecover(sim);
    assert.ok(
      jobs.every(({ state }) => state === 'done'),
      'an export has not finished',
    );
  };
}
