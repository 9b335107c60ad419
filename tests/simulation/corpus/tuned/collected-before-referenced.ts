// Instances upload a blob and then publish a manifest, while the leader deletes old blobs without
// one. Bug: only a grace period protects the time between the two calls.
// Kind of bug: https://github.com/quay/quay/pull/6318
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scenario } from '@zkl/testing/simulation';
import { repeat } from '../../support.ts';
import { injectAndRecover, startService, whileLeading } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const [uploadedMs, published] = [new Map<string, number>(), new Set<string>()];
    const store = {
      upload: (blob: string) => void uploadedMs.set(blob, sim.nowMs),
      publish(blob: string, onlyIfPresent: boolean) {
        if (uploadedMs.has(blob) || !onlyIfPresent) published.add(blob);
      },
      collect(graceMs: number) {
        for (const [blob, atMs] of uploadedMs)
          if (!published.has(blob) && atMs + graceMs < sim.nowMs) uploadedMs.delete(blob);
      },
    };
    startService(sim, (p) => {
      const registry = p.remote(store);
      const push = async (): Promise<void> => {
        await sleep(22_000);
        const blob = randomUUID();
        await registry.upload(blob);
        await registry.publish(blob, isFixed);
      };
      return Promise.all([repeat(p, push), whileLeading(p, () => registry.collect(15_000))]);
    });
    await injectAndRecover(sim);
    for (const blob of published) assert.ok(uploadedMs.has(blob), 'a manifest has no blob');
  };
}
