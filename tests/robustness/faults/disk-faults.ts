import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { DiskFaultSpec } from '../injection/fault-spec.ts';
import { endOfLog, flipBit, tearAt, wipe } from './data-folder.ts';
import { pickServer, type Fault, type FaultContext } from './fault.ts';
import { untilOthersCaughtUp } from './others-caught-up.ts';
import { until } from '../../support/until.ts';

const OUTAGE_MS_MAX = 4_000;
/**
 * A server exits with 3 after a disk failure, and with 4 for damage that it cannot repair itself.
 */
const EXIT_DISK = 3;
const EXIT_DAMAGE = 4;

const fault = (name: string, inject: (context: FaultContext) => Promise<string>): Fault => ({
  name,
  kind: 'disk',
  inject,
});

/** Injects a temporary disk fault. The server must survive it, or exit with code 3. */
async function temporary(context: FaultContext, disk: DiskFaultSpec): Promise<string> {
  const { injector, random, cluster } = context;
  const id = await pickServer(context);
  const outageMs = 500 + random.below(OUTAGE_MS_MAX);
  await injector.set(id, { disk });
  await delay(outageMs);
  await injector.set(id, {});
  const ended = await endIfAny(context, id);
  // Any other exit is a crash, which the restart would hide.
  if (ended !== undefined && ended !== EXIT_DISK)
    throw new Error(`server ${id} ended with ${ended} for a temporary disk fault, not with ${EXIT_DISK}`);
  if (ended !== undefined) await cluster.spawn([id]);
  return `server ${id} for ${outageMs} ms${ended === undefined ? '' : `, which it ended for: ${ended}`}`;
}

/**
 * Injects a disk failure, checks that the server exits with code 3, and restarts it on a healthy
 * disk.
 */
async function fatal(context: FaultContext, disk: DiskFaultSpec): Promise<string> {
  const { injector, cluster, random } = context;
  const id = await pickServer(context);
  await injector.set(id, { disk: { ...disk, after: random.below(20) } });
  const code = await until(`server ${id} to end for its disk`, () => endIfAny(context, id));
  if (code !== EXIT_DISK) throw new Error(`server ${id} ended with ${code} for a failed disk, not with ${EXIT_DISK}`);
  await injector.set(id, {});
  await cluster.spawn([id]);
  return `server ${id} ended at once`;
}

/** Returns a server's exit code if it has exited, and otherwise undefined. */
async function endIfAny({ cluster }: FaultContext, id: number): Promise<number | undefined> {
  const end = await cluster.end(id);
  return end === undefined ? undefined : (end.code ?? -1);
}

/**
 * Kills a server, corrupts its files, and restarts it. If it refuses to start on them, it is wiped.
 */
async function damage(context: FaultContext, corrupt: (dataFolder: string) => Promise<string>): Promise<string> {
  const { cluster } = context;
  const id = await pickServer(context);
  await cluster.kill(id);
  await untilOthersCaughtUp(context, id);
  const { dataFolder } = cluster.member(id);
  const what = await corrupt(dataFolder);
  await cluster.spawn([id]);
  return `server ${id}: ${what}${await replaceIfRefused(context, id)}`;
}

async function replaceIfRefused(context: FaultContext, id: number): Promise<string> {
  const { cluster } = context;
  const refused = await until(`server ${id} to serve, or to refuse its disk`, async () => {
    const ended = await endIfAny(context, id);
    if (ended !== undefined) return ended;
    const member = (await cluster.status()).find((candidate) => candidate.id === id);
    return member?.status?.serving === true ? 0 : undefined;
  });
  if (refused === 0) return '';
  if (refused !== EXIT_DISK && refused !== EXIT_DAMAGE)
    throw new Error(`server ${id} ended with ${refused} for a damaged file`);
  await untilOthersCaughtUp(context, id);
  await wipe(cluster.member(id).dataFolder);
  await cluster.spawn([id]);
  return `: refused with ${refused}, and replaced`;
}

/**
 * Flips a bit in a random file. The file is chosen first, so that small files are hit just as
 * often.
 */
async function flipAny({ random }: FaultContext, dataFolder: string): Promise<string> {
  const names = (await readdir(dataFolder)).filter((name) => !name.endsWith('.tmp') && !name.startsWith('lock'));
  const name = random.pick(names.sort());
  const path = join(dataFolder, name);
  const { size } = await stat(path);
  const end = name.startsWith('log-')
    ? await endOfLog(dataFolder).catch(() => ({ path: '', offset: size }))
    : { path: '', offset: size };
  const offset = random.below(Math.max(1, end.path === path ? end.offset : size));
  await flipBit({ path, offset });
  return `a bit flipped in ${name} at ${offset}`;
}

/** The disk faults: slow, full and failing disks, and corrupted files. */
export const DISK_FAULTS: readonly Fault[] = [
  fault('slow', async (context) => {
    const slowMs = 20 + context.random.below(300);
    return `every write ${slowMs} ms slower, ${await temporary(context, { slowMs })}`;
  }),
  fault('hung', async (context) => `a hung disk, ${await temporary(context, { stallMs: 2 * OUTAGE_MS_MAX })}`),
  fault('short-writes', async (context) => `short writes, ${await temporary(context, { short: true })}`),
  fault('full', async (context) => `a full disk, ${await temporary(context, { full: true })}`),
  fault(
    'no-space',
    async (context) =>
      `ENOSPC on every write, ${await temporary(context, { fail: { calls: ['write'], code: 'ENOSPC' } })}`,
  ),
  fault(
    'read-only',
    async (context) =>
      `EROFS, ${await fatal(context, { fail: { calls: ['write', 'open', 'rename'], code: 'EROFS' } })}`,
  ),
  fault(
    'write-error',
    async (context) => `EIO on write, ${await fatal(context, { fail: { calls: ['write'], code: 'EIO' } })}`,
  ),
  fault(
    'sync-error',
    async (context) => `EIO on fsync, ${await fatal(context, { fail: { calls: ['sync'], code: 'EIO' } })}`,
  ),
  fault('flipped-bit', (context) => damage(context, (dataFolder) => flipAny(context, dataFolder))),
  fault('lost-tail', (context) =>
    damage(context, async (dataFolder) => {
      const { path, offset } = await endOfLog(dataFolder);
      const bytes = 1 + context.random.below(2_000);
      await tearAt({ path, offset: Math.max(0, offset - bytes) });
      return `the last ${bytes} bytes lost`;
    }),
  ),
];
