import { measureLoad, numberOf, withGenerator, withServers } from '../bench.ts';
import { laterWarmupSeconds } from '../settings.ts';
import type { RowGroup } from './row-group.ts';

const BULK = { op: 'set', connections: 32, 'in-flight': 128, keys: 32, 'value-bytes': 1_000_000 };
/** An open loop, so that a latency longer than the measurement still counts. */
const OCCASIONAL = { mode: 'load', op: 'set', rate: 20, connections: 1, keys: 1 };
/** The flood's generator needs up to this long to start and to create its znodes. */
const SETUP_SECONDS = 4;

/** The latency of a small write, such as a lock's, beside another process that writes in bulk. */
export const flood: RowGroup = {
  name: 'flood',
  rows: ['flood', 'flood-bulk'],
  measure: (bench, system, record) =>
    withServers(bench, system, (cluster) => {
      const ms = Math.round(bench.settings.seconds * 1_000);
      const warmupMs = (SETUP_SECONDS + laterWarmupSeconds(bench.settings)) * 1_000;
      // This generator starts first, because the flood would delay its setup by an unknown time.
      return withGenerator(bench, cluster, { ...OCCASIONAL, ms, 'warmup-ms': warmupMs }, async (occasional) => {
        await occasional.next('ready');
        // Without a warm-up, ZooKeeper does not wait for its compilers, which would fill the disk.
        const bulk = await measureLoad(bench, cluster, { ...BULK, ms: warmupMs + ms, 'warmup-ms': 0 });
        const end = await occasional.next('end');
        // If every write has failed, the generator reports latencies of 0.
        const names = numberOf(end, 'p50') > 0 ? ['p50', 'p99', 'errors'] : ['errors'];
        record('flood', Object.fromEntries(names.map((name) => [name, numberOf(end, name)])));
        record('flood-bulk', bulk);
      });
    }),
};
