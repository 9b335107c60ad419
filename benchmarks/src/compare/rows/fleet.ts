import { fill, numberOf, withGenerator, withServers, type Bench } from '../bench.ts';
import type { Generator } from '../generators/generator.ts';
import type { Metrics } from '../results.ts';
import type { Cluster } from '../systems/cluster.ts';
import { productOf } from '../systems/system.ts';
import { epochMs, slowestWriteMs, steady } from './steady-writer.ts';
import type { RowGroup } from './row-group.ts';

/** ZooKeeper's writer has the longest session timeout, so that a long pause does not end it. */
const WRITER = { mode: 'flow', rate: 100, keys: 10, 'window-ms': 100, connections: 1, 'timeout-ms': 40_000 };
/** The warm-up is a number of writes, which is the same for all systems. */
const WARMUP_WRITES_PER_SECOND = 1_000;

/** What an unrelated writer sees while instances register at once and mirror each other. */
export const deploy = rowOf('deploy', 'instances');

/** What an unrelated writer sees while sessions with many ephemeral znodes expire together. */
export const expiry = rowOf('expiry', 'ephemerals');

function rowOf(mode: string, size: 'instances' | 'ephemerals'): RowGroup {
  return {
    name: mode,
    measure: (bench, system, record) =>
      withServers(bench, system, async (cluster) => {
        await fill(bench, cluster, { op: 'set', count: bench.settings.warmupSeconds * WARMUP_WRITES_PER_SECOND });
        const launch = productOf(system) === 'zkl' ? undefined : bench.toolbox.foreignLoad;
        const connections = launch === undefined ? 1 : 0;
        const args = { mode, system, connections, count: bench.settings[size] };
        const measure = (fleet: Generator): Promise<Metrics> => observe(bench, cluster, fleet);
        record(mode, await withGenerator(bench, cluster, args, measure, { launch, to: 'all' }));
      }),
  };
}

async function observe(bench: Bench, cluster: Cluster, fleet: Generator): Promise<Metrics> {
  await fleet.next('ready');
  return await withGenerator(bench, cluster, WRITER, async (writer) => {
    await writer.next('ready');
    await steady(writer, 1_000, Number.POSITIVE_INFINITY);
    const [epoch, fromMs] = [await cluster.epoch(), epochMs()];
    fleet.send({});
    const end = await fleet.next('end');
    if (numberOf(end, 'incomplete') > 0)
      throw new Error(`${end['incomplete']} mirrors were reset, or missed an instance`);
    // Followers may still be busy, and an election may follow.
    await steady(writer, 1_000, 500);
    return {
      longestWait: slowestWriteMs(writer.all('window'), fromMs, epochMs()),
      elections: (await cluster.epoch()) - epoch,
      doneMs: numberOf(end, 'ms'),
    };
  });
}
