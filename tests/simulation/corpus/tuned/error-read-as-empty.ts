// The leader removes the DNS records of zones that no longer exist. Bug: when its periodic request
// for the zones fails, it continues with an empty list.
// Kind of bug: https://github.com/gardener/external-dns-management/issues/49
import assert from 'node:assert/strict';
import type { Scenario } from '@zkl/testing/simulation';
import { startService, whileLeading } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const records = new Set(['shop', 'retired']);
    const api = (url: string, method: string): string[] => {
      const [, , collection, zone = ''] = new URL(url).pathname.split('/');
      if (method === 'DELETE') records.delete(zone);
      assert.ok(records.has('shop'), 'the records of a live zone were deleted');
      return collection === 'zones' ? ['shop'] : [...records];
    };
    startService(sim, (p) => {
      const request = (method: string, path: string) => p.remote(api)(`https://dns.example/v1/${path}`, method);
      let rounds = 0;
      return whileLeading(p, async () => {
        const present = await request('GET', 'records');
        if (++rounds % 20 !== 0) return;
        const zones = await request('GET', 'zones').catch((): string[] => (isFixed ? present : []));
        for (const zone of present) if (!zones.includes(zone)) await request('DELETE', `records/${zone}`);
      });
    });
    await sim.faults(60_000);
  };
}
