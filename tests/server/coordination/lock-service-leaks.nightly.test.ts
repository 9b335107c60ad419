import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { acquireLease, createClient, releaseLease } from '@zkl/client-sdk';
import { assert, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

const CALLERS = 200;

test('100,000 leases leave no table entries and no memory behind', { timeout: 1_800_000 }, async ({ annotate }) => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  await using cleanup = new Cleanup();
  const { server, baseUrl } = await startServer(cleanup, { timing: { emptyContainerMs: 500 } });
  await using client = createClient({ endpoints: [baseUrl], timeoutMs: PATIENCE_MS, attemptTimeoutMs: PATIENCE_MS });
  const tables = () => {
    const { znodes, sessions, watches } = server.status();
    return JSON.stringify({ znodes, sessions, watches });
  };
  const empty = tables();
  let count = 0;
  const heapAfter = async (total: number): Promise<number> => {
    const caller = async (): Promise<void> => {
      while (count < total) {
        // Every path is new, and one in ten has two contenders.
        const path = `/locks/${Math.floor(0.9 * count++)}`;
        const held = await acquireLease(client, path, { ttlMs: 5_000, waitMs: Infinity });
        assert(held.acquired);
        await releaseLease(client, held.lease);
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
    // The leader forgets a closed session at its deadline, so wait for a later one to expire.
    await acquireLease(client, '/locks/last', { ttlMs: 5_000 });
    await until(() => tables() === empty);
    collect();
    return process.memoryUsage().heapUsed;
  };
  const warm = await heapAfter(10_000);
  const grownBytes = (await heapAfter(110_000)) - warm;
  await annotate(`the heap grew by ${grownBytes} bytes; ${tables()}`);
  // Less than one small object for each lease.
  expect(grownBytes).toBeLessThan(100_000 * 32);
});
