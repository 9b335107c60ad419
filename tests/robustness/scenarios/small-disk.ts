import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { promisify } from 'node:util';
import { wipe } from '../faults/data-folder.js';
import { untilOthersCaughtUp } from '../faults/others-caught-up.js';
import { until } from '../../support/until.js';
import { allServed, runScenario, type Scenario, type ScenarioContext } from './scenario.js';

const run = promisify(execFile);
const MIB = 1024 * 1024;
/** The size of the small disk, which holds two log segments but not three. */
const SMALL_MIB = 40;
const VALUE_BYTES = MIB / 2;
const WRITTEN_BYTES_MAX = 200 * MIB;
const EXIT_DISK = 3;

/** Gives one server a small tmpfs as its disk, and fills it. It needs the permission to mount. */
export const smallDisk: Scenario = {
  name: 'small-disk',
  criterion:
    'a server on a full file system keeps what it has or ends with exit code 3; the others serve; with room again it holds everything',
  run: (options) =>
    runScenario('small-disk', options, async (context) => {
      const { id: leader } = await context.cluster.leader();
      const id = context.cluster.members.find((member) => member.id !== leader)?.id ?? 0;
      const { dataFolder } = context.cluster.member(id);
      await context.cluster.kill(id);
      await untilOthersCaughtUp(context, id);
      await wipe(dataFolder);
      await mkdir(dataFolder);
      const size = (mib: number): string => `size=${mib}m`;
      await run('mount', ['-t', 'tmpfs', '-o', size(SMALL_MIB), 'tmpfs', dataFolder]);
      try {
        await context.cluster.restart(id);
        const seen = await fill(context, id);
        await run('mount', ['-o', `remount,${size(1_000)}`, dataFolder]);
        if ((await context.cluster.end(id)) !== undefined) await context.cluster.spawn([id]);
        await context.cluster.serving([id], { timeoutMs: 60_000 });
        await untilOthersCaughtUp(context, leader);
        return [seen, allServed(context)];
      } finally {
        await context.cluster.kill(id).catch(() => undefined);
        await run('umount', [dataFolder]);
        // Unmounting has discarded the server's data, so it restarts empty.
        await context.cluster.spawn([id]);
      }
    }),
};

/** Writes enough data to overflow the small disk, and reports whether the server survived. */
async function fill({ trial, cluster }: ScenarioContext, id: number): Promise<string> {
  const { client } = trial.workload.addCaller({ timeoutMs: 20_000 });
  await client.create('/large');
  for (let written = 0; written < WRITTEN_BYTES_MAX; written += VALUE_BYTES) {
    await client.set('/large', new Uint8Array(VALUE_BYTES).fill(written));
  }
  const end = await cluster.end(id);
  if (end === undefined) {
    await until(
      `server ${id} to say what it is`,
      async () => (await cluster.status()).find((member) => member.id === id)?.status,
      10_000,
    );
    return `server ${id} went on with a full disk`;
  }
  if (end.code !== EXIT_DISK) throw new Error(`server ${id} ended with ${end.code}`);
  return `server ${id} ended with exit code ${end.code}`;
}
