import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { createClient, type Client } from '@zkl/client-sdk';
import { leadersList, untilMembers } from '../../tests/members/member-list.js';
import { until } from '../../tests/support/until.js';
import { fillTree } from './bench-backup.js';
import { withCluster } from './bench-cluster.js';
import { SteadyWrites } from './steady-writes.js';

/** Options of `bench members`. */
export interface BenchMembersOptions {
  readonly rate: number;
  readonly changes: number;
  readonly transfers: number;
  readonly znodes: number;
  readonly valueBytes: number;
}

type Print = (line: string) => void;

/** The time after an operation in which a delayed acknowledgement is still attributed to it. */
const AFTER_MS = 300;
const WARMUP_MS = 3_000;
const READY_WITHIN_MS = 600_000;

/** What clients notice of membership changes, and how long a new server takes to be ready. */
export async function benchMembers(options: BenchMembersOptions, print: Print): Promise<void> {
  await withCluster({ servers: 3 }, async (cluster) => {
    await using operator = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    await until('feature level 3', async () => (await operator.cluster.level()).level >= 3);
    await measureGaps(cluster, operator, options, print);
    await fillTree(operator, options);
    const startedMs = performance.now();
    await cluster.resize(4, { timeoutMs: READY_WITHIN_MS });
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
    print(
      `a new server with ${options.znodes} znodes of ${options.valueBytes} bytes serves and counts after ${seconds} s`,
    );
  });
}

async function measureGaps(
  cluster: ProcessCluster,
  operator: Client,
  { rate, changes, transfers, valueBytes }: BenchMembersOptions,
  print: Print,
): Promise<void> {
  await using writes = await SteadyWrites.start(cluster.endpoints, rate, valueBytes);
  const gapDuring = async (work: () => Promise<unknown>): Promise<number> => {
    writes.takeLongestGapMs();
    await work();
    await sleep(AFTER_MS);
    return writes.takeLongestGapMs();
  };
  const show = (name: string, values: readonly number[]): void => {
    if (values.length === 0) return print(`  ${name.padEnd(32)} not observed`);
    const sorted = values.toSorted((a, b) => a - b);
    const [median, most] = [sorted[sorted.length >> 1]!, sorted.at(-1)!];
    print(`  ${name.padEnd(32)} median ${median.toFixed(0)} ms, maximum ${most.toFixed(0)} ms, of ${values.length}`);
  };
  await sleep(WARMUP_MS);
  const quiet: number[] = [];
  for (let round = 0; round < 10; round++) quiet.push(await gapDuring(() => Promise.resolve()));
  const transferred: number[] = [];
  for (let round = 0; round < transfers; round++) {
    transferred.push(await gapDuring(() => operator.cluster.transferLeadership()));
    await untilMembers(operator, 3);
  }
  const [removals, promotions]: [number[], number[]] = [[], []];
  for (let round = 0; round < changes; round++) {
    const follower = ((await untilMembers(operator, 3)).leaderId % 3) + 1;
    removals.push(await gapDuring(() => operator.cluster.removeMembers([follower])));
    // The restarted server rejoins as an observer. Its catch-up is not measured here.
    await cluster.restart(follower, { timeoutMs: READY_WITHIN_MS });
    let wasObserver = false;
    const gapMs = await gapDuring(async () => {
      wasObserver = (await leadersList(operator))?.members.some(({ role }) => role === 'observer') === true;
      await untilMembers(operator, 3);
    });
    if (wasObserver) promotions.push(gapMs);
  }
  print(`longest time without an acknowledgement, at ${writes.rate.toFixed(0)} writes/s (${rate} asked for)`);
  show('no change', quiet);
  show('leadership transfer', transferred);
  show('removal of a voter (3 to 2)', removals);
  show('promotion of a voter (2 to 3)', promotions);
}
