import { startTestCluster } from '@zkl/testing';
import { expect, it } from 'vitest';
import { abandonHandles } from '../../support/cleanup.ts';
import { readsForRelease } from './release-cost.ts';

const TIMEOUT_MS = 3_600_000;

it('a release costs no more reads with 5,000 waiting sessions than with 50', async () => {
  await using cluster = await startTestCluster({ servers: 1, server: { timing: { maxSessionTimeoutMs: TIMEOUT_MS } } });
  const options = {
    logger: false,
    timeoutMs: 120_000,
    attemptTimeoutMs: 120_000,
    sessionTimeoutMs: TIMEOUT_MS,
  } as const;
  const client = cluster.client(options);
  const holder = await client.session();
  const reads: number[] = [];
  for (const count of [50, 5_000]) {
    const clients = Array.from({ length: count / 50 }, () => cluster.client(options));
    const sessions = await Promise.all(clients.flatMap((each) => Array.from({ length: 50 }, () => each.session())));
    reads.push(await readsForRelease(holder, sessions, `/limit-${count}`, count));
    for (const each of clients) abandonHandles(each);
  }
  abandonHandles(client);
  expect(reads[0]).toBeGreaterThan(0);
  expect(reads[1]).toBeLessThanOrEqual(reads[0]!);
});
