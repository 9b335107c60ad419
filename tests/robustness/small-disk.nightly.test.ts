import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { wipe } from './faults/data-folder.ts';
import { untilOthersCaughtUp } from './faults/others-caught-up.ts';
import { startTrialCluster } from './faults/trial-cluster.ts';
import { Trial } from './faults/trial.ts';

const MIB = 1024 * 1024;
/** It holds two log segments, but not three. */
const DISK_MIB = 40;
const VALUE_BYTES = MIB / 2;
const WRITTEN_BYTES = 200 * MIB;
const EXIT_DISK = 3;

const canMount = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0;

test.skipIf(!canMount)(
  'the cluster serves while a follower’s file system is too small, and the follower catches up once it has grown',
  async () => {
    await using cleanup = new Cleanup();
    const servers = await startTrialCluster({ size: 3 });
    let hasPassed = false;
    cleanup.add(() => servers.end({ keep: !hasPassed }));
    const { cluster } = servers;
    const trial = cleanup.use(await Trial.start(servers, 'small-disk'));
    await trial.acknowledgedWrites(20);

    const id = ((await cluster.leader()).id % 3) + 1;
    const { dataFolder } = cluster.member(id);
    await cluster.kill(id);
    await untilOthersCaughtUp({ cluster, trial }, id);
    await wipe(dataFolder);
    await mkdir(dataFolder);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m`, 'tmpfs', dataFolder]);
    // With `--lazy`, the server's open files do not prevent this.
    cleanup.add(() => void execFileSync('umount', ['--lazy', dataFolder]));
    await cluster.restart(id);

    const { client } = trial.workload.addCaller({ timeoutMs: 20_000 });
    await client.create('/large');
    for (let written = 0; written < WRITTEN_BYTES; written += VALUE_BYTES) {
      await client.set('/large', new Uint8Array(VALUE_BYTES).fill(written / VALUE_BYTES));
    }

    execFileSync('mount', ['-o', 'remount,size=1000m', dataFolder]);
    // The server may keep running on its full disk, or exit for that reason and no other.
    const end = await cluster.end(id);
    if (end !== undefined) {
      expect(end.code).toBe(EXIT_DISK);
      await cluster.spawn([id]);
    }
    await cluster.serving([id], { timeoutMs: 60_000 });
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
    hasPassed = true;
  },
);
