import { expect } from 'vitest';
import { readsForRelease } from './release-cost.js';
import { useScenes } from './scene.js';

const test = useScenes();

test('a release costs no more reads with 5,000 waiting sessions than with 50', async ({ join, otherSession, path }) => {
  const reads: number[] = [];
  for (const count of [50, 5_000]) {
    const clients = Array.from({ length: count / 50 }, () => join().client);
    const sessions = await Promise.all(clients.flatMap((client) => Array.from({ length: 50 }, () => client.session())));
    reads.push(await readsForRelease(otherSession, sessions, `${path}/${count}`, count));
  }
  expect(reads[0]).toBeGreaterThan(0);
  expect(reads[1]).toBeLessThanOrEqual(reads[0]!);
});
