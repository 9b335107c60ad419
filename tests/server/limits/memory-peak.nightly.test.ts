// The small version of `npm run bench -- memory`. It counts the bytes of live buffers, which unlike
// resident memory do not depend on the machine.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { saveBackup } from '@zkl/client-sdk/backup';
import { expect, it } from 'vitest';
import { Cluster, type TestServerOptions } from '../../support/cluster.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

const MIB = 1 << 20;
const VALUE = new Uint8Array(16_000).fill(7);
/** Above 32 MiB, memory is reserved in units that are too large for this test. */
const DATA_BYTES = 24 * MIB;
const COUNT = Math.floor(DATA_BYTES / VALUE.length);

const OPTIONS = {
  limits: { logRetainedBytes: 0, logSegmentBytes: 2 * MIB, snapshotBytesPerSecond: 1_024 * MIB },
  timing: { electionTimeoutMs: 2_000 },
  dependencies: { bounds: { node: { windowBytes: MIB, inflightBytes: MIB } } },
} satisfies TestServerOptions;

function liveBytes(): number {
  // The second collection completes the first one's sweep.
  collect();
  collect();
  return process.memoryUsage().arrayBuffers;
}

async function peakDuring(work: () => Promise<unknown>): Promise<number> {
  let peak = 0;
  const sample = (): void => {
    const startedMs = performance.now();
    peak = Math.max(peak, liveBytes());
    timer = setTimeout(sample, performance.now() - startedMs);
  };
  let timer = setTimeout(sample);
  await work().finally(() => clearTimeout(timer));
  return peak;
}

/** Starts with the last znode, which a snapshot in progress reaches last. */
async function forEachZnode(write: (path: string) => Promise<unknown>, isNew = false): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < COUNT) await write(`/${isNew ? next++ : COUNT - ++next}`);
  };
  await Promise.all(Array.from({ length: 32 }, work));
}

it('a server needs one copy of its data while they are overwritten and replaced during a backup', async () => {
  const limits = { ...OPTIONS.limits, snapshotBytesPerSecond: 4 * MIB };
  await using cluster = await Cluster.start(1, { ...OPTIONS, limits });
  const client = cluster.client({ timeoutMs: 120_000 });
  await forEachZnode((path) => client.create(path, VALUE), true);
  const atRest = liveBytes();
  const saving = saveBackup(client, cluster.path('backup.zklb'), { fresh: true });
  const peak = await peakDuring(async () => {
    await forEachZnode((path) => (path.endsWith('0') ? client.set(path, VALUE) : client.delete(path)));
    await forEachZnode((path) => client.put(path, VALUE));
  });
  await saving;
  expect((peak - atRest) / DATA_BYTES).toBeLessThan(0.75);
});

it('a follower that returns by snapshot needs one copy of its data', async () => {
  await using cluster = await Cluster.start(3, OPTIONS);
  const client = cluster.client({ timeoutMs: 120_000 });
  await forEachZnode((path) => client.create(path, VALUE), true);
  await cluster.untilConverged();
  const follower = (cluster.leaderId % 3) + 1;
  await cluster.kill([follower]);
  for (let round = 0; round < 3; round++) {
    await forEachZnode((path) => (path.endsWith('0') ? client.set(path, VALUE) : Promise.resolve()));
    for (const server of cluster.servers.keys())
      await saveBackup(cluster.client({ server }), cluster.path('backup.zklb'), { fresh: true });
  }
  await cluster.start(follower);
  const peak = await peakDuring(() => cluster.untilConverged());
  expect(cluster.log.events('snapshot_received', follower)).not.toEqual([]);
  expect((peak - liveBytes()) / DATA_BYTES).toBeLessThan(0.75);
});
