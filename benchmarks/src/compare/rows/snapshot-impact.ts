import { readdir } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { fill, numberOf, withGenerator, withServers, type Bench } from '../bench.ts';
import type { Generator, GeneratorEvent } from '../generators/generator.ts';
import { spreadOf, type Metrics } from '../results.ts';
import type { Cluster } from '../systems/cluster.ts';
import { askHttp, metricIn } from '../systems/system.ts';
import { usageOf } from '../systems/usage.ts';
import { epochMs, gapsSince, steady, windowsIn } from './steady-writer.ts';
import type { RowGroup } from './row-group.ts';

const WINDOW_MS = 250;
const SNAPSHOT_RATE = 20_000;
const TRANSFER_RATE = 5_000;

const flowArgs = (rate: number) => ({ mode: 'flow', rate, 'gap-ms': 20, 'window-ms': WINDOW_MS, connections: 1 });

/** How much snapshots slow down a steady load of writes. */
export const snapshot: RowGroup = {
  name: 'snapshot',
  systems: ['zkl', 'earlier'],
  measure: (bench, system, record) =>
    withServers(bench, system, async (cluster) => {
      await fill(bench, cluster, { op: 'create', count: bench.settings.znodes });
      await withGenerator(bench, cluster, flowArgs(SNAPSHOT_RATE), async (generator) =>
        record('snapshot', await watchSnapshots(bench, cluster, generator)),
      );
    }),
};

async function watchSnapshots(bench: Bench, cluster: Cluster, generator: Generator): Promise<Metrics> {
  await generator.next('ready');
  await steady(generator, 3_000, Number.POSITIVE_INFINITY);
  const leader = await cluster.leader();
  const [endpoint = ''] = await cluster.endpoints();
  await askHttp(`http://${endpoint}/metrics`);
  const fromMs = epochMs();
  const taking: number[] = [];
  while (epochMs() < fromMs + bench.settings.snapshotSeconds * 1_000) {
    const files = await readdir(cluster.folderOf(leader));
    if (files.some((file) => file.startsWith('snapshot-') && file.endsWith('.tmp'))) taking.push(epochMs());
    await delay(10);
  }
  const text = await askHttp(`http://${endpoint}/metrics`);
  const windows = windowsIn(generator, fromMs, epochMs(), WINDOW_MS);
  const touched = (event: GeneratorEvent): boolean =>
    taking.some((at) => at >= numberOf(event, 'at') - WINDOW_MS && at <= numberOf(event, 'at'));
  const gaps = gapsSince(generator, fromMs).map(({ from, to }) => to - from);
  return {
    ...compareWindows(
      windows.filter((event) => !touched(event)),
      windows.filter(touched),
    ),
    snapshotWindows: windows.filter(touched).length,
    eventLoopDelayMaxMs: metricIn(text, 'zkl_event_loop_delay_max_seconds') * 1_000,
    gapMaxMs: Math.max(20, ...gaps),
  };
}

/** How much a snapshot transfer to a server with an empty disk slows down a steady load. */
export const transfer: RowGroup = {
  name: 'transfer',
  systems: ['zkl', 'earlier'],
  measure: (bench, system, record) =>
    withServers(bench, system, async (cluster) => {
      await fill(bench, cluster, { op: 'create', count: bench.settings.znodes });
      await withGenerator(bench, cluster, flowArgs(TRANSFER_RATE), async (generator) =>
        record('transfer', await replaceServer(cluster, generator)),
      );
    }),
};

async function replaceServer(cluster: Cluster, generator: Generator): Promise<Metrics> {
  await generator.next('ready');
  await steady(generator, 1_000, Number.POSITIVE_INFINITY);
  const leader = await cluster.leader();
  const quietMs = epochMs();
  await delay(8_000);
  const other = cluster.ids.find((id) => id !== leader) as number;
  await cluster.signal(other, 'SIGKILL');
  await cluster.wipe(other);
  await steady(generator, 500, Number.POSITIVE_INFINITY);
  const before = (await usageOf(cluster.pidOf(leader))).residentBytes;
  let peak = before;
  const fromMs = epochMs();
  await cluster.startServers([other]);
  const ready = cluster.ready([other]);
  let serves = false;
  const waiting = ready.finally(() => (serves = true));
  while (!serves) {
    peak = Math.max(peak, (await usageOf(cluster.pidOf(leader))).residentBytes);
    await Promise.race([delay(50), waiting]);
  }
  await waiting;
  const toMs = epochMs();
  await delay(WINDOW_MS);
  return {
    ...compareWindows(
      windowsIn(generator, quietMs, quietMs + 8_000, WINDOW_MS),
      windowsIn(generator, fromMs, toMs, WINDOW_MS),
    ),
    catchUpSeconds: (toMs - fromMs) / 1_000,
    leaderGrowthMb: (peak - before) / 1e6,
    leaderPeakMb: peak / 1e6,
  };
}

/** Compares the median p99 of the quiet windows with that of the others. */
function compareWindows(quiet: readonly GeneratorEvent[], others: readonly GeneratorEvent[]): Metrics {
  const medianP99 = (windows: readonly GeneratorEvent[]): number =>
    spreadOf(windows.map((event) => numberOf(event, 'p99')))?.median ?? Number.NaN;
  const [p99Quiet, p99During] = [medianP99(quiet), medianP99(others)];
  return { p99Quiet, p99During, p99Ratio: p99During / p99Quiet };
}
