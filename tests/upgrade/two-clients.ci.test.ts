import * as current from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { Cluster } from '../support/cluster.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { BuiltRelease } from './programs.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

it.skipIf(!isInHistory(PREVIOUS_RELEASE.commit))(
  'the clients of two releases share a lock in one process',
  async () => {
    await using cleanup = new Cleanup();
    const built = await BuiltRelease.build(PREVIOUS_RELEASE);
    cleanup.add(() => built.remove());
    const { endpoints } = cleanup.use(await Cluster.start(1));
    const [old, recent] = [built.sdk as unknown as typeof current, current].map((sdk) => {
      const client = cleanup.use(sdk.createClient({ endpoints, timeoutMs: PATIENCE_MS, logger: false }));
      return (fn: () => unknown, options = {}) => sdk.withLock(client, '/lock', fn, options);
    });
    for (const [holder, waiter] of [
      [old!, recent!],
      [recent!, old!],
    ] as const) {
      await holder(() =>
        expect(waiter(() => 'ran', { timeoutMs: 100 })).rejects.toMatchObject({ name: 'TimeoutError' }),
      );
      expect(await waiter(() => 'ran')).toBe('ran');
    }
  },
);
