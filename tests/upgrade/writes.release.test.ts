import * as sdk from '@zkl/client-sdk';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { keepsRule, runScenes } from '../sdk/generated-writes/run-scene.js';
import { generateScenes, mayBeRefused } from '../sdk/generated-writes/scenes.js';
import { Cleanup } from '../support/cleanup.js';
import { startCluster } from '../support/cluster.js';
import { PATIENCE_MS } from '../support/until.js';
import { isInHistory, RELEASE_0_5, ReleaseSource } from './release-source.js';

it.skipIf(!isInHistory(RELEASE_0_5.commit))(
  'generated writes keep their rule, and each that release 0.5 stored correctly is still stored',
  async () => {
    await using cleanup = new Cleanup();
    const source = await ReleaseSource.of(RELEASE_0_5.commit);
    cleanup.add(() => source.remove());
    const released = (await import(await source.module('client-sdk', ['@zkl/client-sdk']))) as typeof sdk;
    const { endpoints } = await startCluster(cleanup, 1);
    const scenes = generateScenes(firstSeed(), 5_000);
    const run = ({ createClient, liveValue }: typeof sdk, root: string) => {
      const client = cleanup.use(createClient({ endpoints, timeoutMs: PATIENCE_MS, logger: false }));
      return runScenes({ client, liveValue }, root, scenes);
    };
    const [before, now] = [await run(released, '/before'), await run(sdk, '/now')];

    expect(now.filter(({ outcome }) => !keepsRule(outcome))).toEqual([]);
    expect(now.filter(({ outcome }, at) => before[at]!.outcome === 'stored' && outcome !== 'stored')).toEqual([]);
    expect(now.filter(({ scene, outcome }) => outcome === 'refused' && !mayBeRefused(scene))).toEqual([]);

    // The known faults of that release show that the scenes can find faults.
    const found = new Set(before.map(({ scene, outcome }) => `${scene.call} on ${scene.data} data: ${outcome}`));
    expect(found).toContain('edit, live.set on current data: read back differently');
    expect(found).toContain('live.set on older data: read back differently');
    expect(found).toContain('live.set on newer data: destroyed data');
    expect(found).toContain('live.set on malformed data: destroyed data');
    expect(found).toContain('live.set on current data: destroyed data');
  },
  600_000,
);
