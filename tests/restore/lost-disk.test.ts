// A cluster that has lost its majority waits for a restore, and does not go on with older data.
import type { Logger } from '@zkl/server';
import { expect, it } from 'vitest';
import { Cleanup, until } from '../edge/support.js';
import { Site, WAIT_MS } from './support.js';

it('does not let a lost disk elect a guest that was never admitted', async () => {
  await using cleanup = new Cleanup();
  const site = await Site.of(cleanup, 3);
  await site.serve([1, 2]);
  await site.create('/early');
  let killed: Promise<void> | undefined;
  const logger: Logger = {
    ...site.log.logger,
    child: () => logger,
    info: ({ event }) => void (event === 'serving' && (killed ??= site.kill([3]))),
  };
  await site.start(3, { logger });
  await until('the guest has the data', () => killed !== undefined, WAIT_MS);
  await killed;
  await site.create('/late');
  await site.kill();
  await site.lose([2]);
  await site.start(3);
  const empty = await site.start(2);
  // Longer than new servers wait for a silent member.
  await expect(until('a leader', () => empty.status().epoch > 0, 7_000)).rejects.toThrow('a leader');
  await site.kill();
  await site.restore(1, site.path(1));
  await site.lose([2, 3]);
  await site.serve([1, 2, 3]);
  expect(await site.list()).toEqual(['/early', '/late']);
});
