import { liveValue } from '@zkl/client-sdk';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { startTestCluster } from '@zkl/testing';
import { expect, it } from 'vitest';
import { PATIENCE_MS } from '../../support/until.ts';
import { keepsRule, runScenes } from './run-scene.ts';
import { generateScenes, mayBeRefused } from './scenes.ts';

it('a generated write reads back as given and destroys nothing unread, or is refused for a reason', async () => {
  await using cluster = await startTestCluster({ servers: 1 });
  const client = cluster.client({ timeoutMs: PATIENCE_MS, logger: false });
  const results = await runScenes({ client, liveValue }, '/writes', await generateScenes(firstSeed(), 300));
  expect(results.filter(({ outcome }) => !keepsRule(outcome))).toEqual([]);
  expect(results.filter(({ scene, outcome }) => outcome === 'refused' && !mayBeRefused(scene))).toEqual([]);
});
