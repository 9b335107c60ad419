// Tests that a cluster without a majority waits for a restore instead of serving older data.
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { Site } from './support.ts';

it('a server with a lost disk does not elect a recovering member that never became a voter', async () => {
  await using cleanup = new Cleanup();
  const site = await Site.of(cleanup, 3);
  await site.serve([1, 2], { initialClusterState: 'always' });
  await site.create('/early');
  let killed: Promise<void> | undefined;
  const logger = site.log.on('serving', () => void (killed ??= site.kill([3])));
  await site.start(3, { logger });
  await until('the guest has the data', () => killed !== undefined);
  await killed;
  await site.create('/late');
  await site.kill();
  await site.wipe([2]);
  site.log.clear();
  const timing = { electionTimeoutMs: 200 };
  await site.start(3, { timing });
  const empty = await site.start(2, { timing });
  await site.log.untilLoggedBy('peer_refused', 2);
  // New servers wait six election timeouts for an absent member. No event marks the end of that.
  await delay(14 * timing.electionTimeoutMs);
  expect(empty.status().epoch).toBe(0);

  await site.kill();
  await site.restore(1, site.path(1));
  await site.wipe([2, 3]);
  await site.serve([1, 2, 3]);
  expect(await site.list()).toEqual(['/early', '/late']);
});
