import { expect, it } from 'vitest';
import { Story } from '../testing/story.js';
import { DEFAULT_TICKS } from './timing.js';

/** Runs until all live servers are serving, with disks that take `flushTicks` for each sync. */
function elect(story: Story, flushTicks: number): boolean {
  const disks = [...story.cluster.servers.values()].map((server) => ({ server, busyTicks: 0 }));
  for (const { server } of disks) server.slowDisk = true;
  for (let tick = 0; tick < 10 * DEFAULT_TICKS.sync; tick++) {
    story.run(1);
    if (disks.every(({ server }) => server.core?.status.serving !== false)) return true;
    for (const disk of disks) {
      if (!disk.server.hasBatches || ++disk.busyTicks < flushTicks) continue;
      disk.busyTicks = 0;
      disk.server.flush();
    }
  }
  return false;
}

it.each([12, 24, 36])('a cluster starts and replaces its leader when a disk sync takes %i ticks', (flushTicks) => {
  const story = new Story();
  story.begin(3, []);
  expect(elect(story, flushTicks)).toBe(true);
  story.play('crash 3');
  expect(elect(story, flushTicks)).toBe(true);
});

it('the discovery timeout returns to its initial value once a server has served', () => {
  const story = new Story();
  story.begin(3, []);
  expect(elect(story, 36)).toBe(true);
  story.play('crash 3\nsettle');
  expect(story.cluster.server(1).core?.patienceTicks).toBe(DEFAULT_TICKS.election);
});
