// A gateway loads its routes at the start, and then follows their changes. Bug: it follows from
// the current revision instead of the one that it has loaded.
// Kind of bug: https://github.com/apache/apisix/pull/13917
import assert from 'node:assert/strict';
import type { Scenario } from '@zkl/testing/simulation';
import { repeat } from '../../support.ts';
import { injectAndRecover, retry, startService } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const routes: string[] = [];
    const tables = new Map<string, string[]>();
    const source = {
      load: () => routes,
      revision: () => routes.length,
      since: (revision: number) => routes.slice(revision),
    };
    startService(sim, async (p) => {
      const config = p.remote(source);
      const table = await retry(() => config.load());
      let revision = isFixed ? table.length : await retry(() => config.revision());
      tables.set(p.name, table);
      await repeat(p, async () => {
        const added = await config.since(revision);
        table.push(...added);
        revision += added.length;
      });
    });
    for (const atMs of [9_000, 27_000, 48_000]) void sim.sleep(atMs).then(() => routes.push(`route-${atMs}`));
    await injectAndRecover(sim);
    for (const table of tables.values()) assert.deepEqual(table, routes, 'a gateway lacks a route');
  };
}
