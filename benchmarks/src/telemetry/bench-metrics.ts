import type { ProcessCluster } from '@zkl/cli/cluster';
import { appendWrite, ByteWriter, OperationReader, ZXID_ZERO } from '@zkl/wire';
import { Measures } from '../../../packages/server/src/metrics/measures.js';
import { countedKind } from '../../../packages/server/src/coordination/stream/operation-counts.js';
import { serverCpuMs, withCluster } from '../bench-cluster.js';
import { builtSdk } from '../locks/built-sdk.js';
import { Cleanup } from '../locks/cleanup.js';
import { WriteLoad } from '../write-load.js';
import { compareInTurns, LOAD, median, type Side, type TurnOptions } from './turns.js';

/**
 * What the metrics cost a write. Two clusters take turns, and one has `metrics` off. Clusters
 * differ by more than that cost, so the counting and timing is also measured alone.
 */
export async function benchMetrics(options: TurnOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const { createClient } = await builtSdk(cleanup);
  const sideOf = async (name: string, cluster: ProcessCluster): Promise<Side> => {
    const { endpoints } = cluster;
    const load = await WriteLoad.start({ ...LOAD, endpoints, makeClient: () => createClient({ endpoints }) });
    cleanup.defer(() => load[Symbol.asyncDispose]());
    const { id } = await cluster.leader();
    return { name, load, cpuMs: async () => (await serverCpuMs(cluster)).get(id)! };
  };
  await withCluster({ servers: 3, serverArgs: ['--metrics', 'false'] }, (off) =>
    withCluster({ servers: 3 }, async (on) => {
      print(`three servers, ${LOAD.inFlight} in flight; the CPU is the leader's`);
      const sides = [await sideOf('metrics off', off), await sideOf('metrics on', on)];
      const [, leaderUs = 0] = await compareInTurns(sides, options, print);
      const batch = await writesPerSync(on);
      const ns = measuringNs(batch);
      const share = ((ns / 1_000 / leaderUs) * 100).toFixed(2);
      print(`counting and timing alone, ${batch} writes a batch: ${ns.toFixed(1)} ns a write, ${share} % of that CPU`);
    }),
  );
}

async function writesPerSync(cluster: ProcessCluster): Promise<number> {
  const text = await (await fetch(`http://${(await cluster.leader()).address}/metrics`)).text();
  const valueOf = (name: string): number => Number(new RegExp(`^${name}\\{.* (\\S+)$`, 'm').exec(text)?.[1]);
  return Math.max(1, Math.round(valueOf('zkl_stream_operations_total') / valueOf('zkl_log_sync_seconds_count')));
}

/** All that a leader does for the metrics of a batch of writes, without the writes. */
function measuringNs(batch: number): number {
  const writer = new ByteWriter();
  appendWrite({ kind: 'set', path: '/a', data: null, expectedVersion: -1 }, {}, writer);
  const reader = new OperationReader();
  reader.reset(writer.bytes.subarray(0, writer.length));
  reader.next();
  const measures = new Measures();
  const applied = { kind: 'applied', result: { kind: 'deleted', zxid: ZXID_ZERO } } as const;
  const ignore = (): void => undefined;
  let commit: (reply: typeof applied) => void = ignore;
  const propose = measures.timingCommits((_, done) => {
    if (done !== ignore) commit = done;
  });
  const batches = Math.ceil(1_000_000 / batch);
  const turn = (): number => {
    const startedMs = performance.now();
    for (let at = 0; at < batches; at++) {
      const arrivedAtMs = performance.now();
      for (let write = 0; write < batch; write++) {
        propose(reader.bytes, ignore);
        measures.operations.onEnd(countedKind(reader), undefined, arrivedAtMs);
      }
      const syncAtMs = performance.now();
      measures.syncs.observe(performance.now() - syncAtMs);
      commit(applied);
    }
    return ((performance.now() - startedMs) * 1e6) / (batches * batch);
  };
  return median(Array.from({ length: 21 }, turn));
}
