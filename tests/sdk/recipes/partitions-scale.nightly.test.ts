import { expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { TestWorkers } from './partition-workers.ts';

it('rebalancing 1,000 partitions over 50 workers writes only for the partitions that move', async () => {
  await using cluster = await Cluster.start(3, { timing: { emptyContainerMs: 3_600_000, electionTimeoutMs: 5_000 } });
  const client = cluster.client({ timeoutMs: PATIENCE_MS });
  await using group = new TestWorkers('/large');
  const start = () => group.start(client, 1_000, { rebalanceDelayMs: 100 });
  const workers = Array.from({ length: 50 }, start);
  /**
   * Waits until the partitions are balanced, and returns the zxid and the number of handler calls.
   */
  const settled = async (): Promise<readonly [number, number]> => {
    const share = Math.floor(1_000 / workers.length);
    await until('a balanced assignment', async () => {
      const counts = workers.map(({ owned }) => owned.size);
      const isBalanced = counts.every((count) => count === share || count === share + 1);
      const znodes = isBalanced && (await client.count('/large/partitions')).count;
      return znodes === 2_000 && counts.reduce((sum, count) => sum + count) === 1_000;
    });
    return [Number((await client.count('/large')).zxid), group.calls.length];
  };

  const [zxid, calls] = await settled();
  workers.push(start());
  const [zxidAfterJoin, callsAfterJoin] = await settled();
  expect(callsAfterJoin - calls).toBe(19);
  // Three writes (session, worker znode, assignment), plus a release and an acquisition for each
  // moved partition.
  expect(zxidAfterJoin - zxid).toBe(3 + 2 * 19);

  const leaving = workers.shift()!;
  const moved = leaving.owned.size;
  await leaving.stop();
  const [zxidAfterLeave, callsAfterLeave] = await settled();
  expect(callsAfterLeave - callsAfterJoin).toBe(moved);
  expect(zxidAfterLeave - zxidAfterJoin).toBeLessThanOrEqual(3 + 2 * moved);
}, 400_000);

it('a joining worker takes over half of the maximum number of partitions with the longest names', async () => {
  await using cluster = await Cluster.start(1);
  const client = cluster.client({ timeoutMs: PATIENCE_MS });
  await using group = new TestWorkers('/largest');
  // Names of quotation marks are the worst case, because JSON doubles their length.
  const names = Array.from({ length: 4_096 }, (_, n) => String(n).padEnd(120, '"'));
  group.start(client, names);
  await group.untilCounts(4_096);
  group.start(client, names);
  await group.untilCounts(2_048, 2_048);
  expect(group.calls).toHaveLength(4_096 + 2_048);
}, 400_000);
