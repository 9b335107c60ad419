import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startProcessCluster, type ProcessCluster } from '@zkl/cli/cluster';
import { createClient } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import { SERVER_NODE_FLAGS } from '@zkl/server/internal/command-line';
import { until } from '../../../tests/support/until.ts';
import { buildZklPrograms } from '../compare/systems/zkl-programs.ts';
import { Cleanup } from '../cleanup.ts';
import { SteadyWrites } from '../steady-writes.ts';
import { FullTree } from './full-tree.ts';
import { takePeakMiB } from './peak-memory.ts';

/** Options of `bench memory`. */
export interface BenchMemoryOptions {
  readonly memoryMib: number;
  readonly dataMib: number;
  readonly valueBytes: readonly number[];
  readonly commit?: string | undefined;
}

type Report = (step: string, peaksMiB: readonly number[], remark: string) => void;

/** The flag for the heap limit that V8 derives from a pod's memory. */
const heapFlag = (memoryMib: number): string => `--max-old-space-size=${Math.floor(memoryMib / 2)}`;
/** The flag that makes a server derive its limits from that memory. */
const memoryFlag = (memoryMib: number): string =>
  `--import=data:text/javascript,process.constrainedMemory=()=>${memoryMib * 2 ** 20}`;
const PATIENTLY = { timeoutMs: 300_000 };

/** Prints the peak memory of three full servers, and fails if a pod lacks it. It needs Linux. */
export async function benchMemory(options: BenchMemoryOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const { server } = await buildZklPrograms(cleanup, options.commit);
  let highestMiB = 0;
  for (const valueBytes of options.valueBytes) {
    print(`values of ${valueBytes} bytes: the peak anonymous memory of each server, in MiB`);
    await measure(server, options, valueBytes, (step, peaksMiB, remark) => {
      highestMiB = Math.max(highestMiB, ...peaksMiB);
      const columns = peaksMiB.map((mib) => String(mib).padStart(6)).join('');
      print(`  ${step.padEnd(36)}${columns.padEnd(20)}${remark}`);
    });
  }
  print(`highest peak: ${highestMiB} of ${options.memoryMib} MiB`);
  if (highestMiB >= options.memoryMib) process.exitCode = 1;
}

async function measure(
  serverProgram: string,
  options: BenchMemoryOptions,
  valueBytes: number,
  report: Report,
): Promise<void> {
  await using cleanup = new Cleanup();
  const folder = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  const dataBytesMax = options.dataMib * 2 ** 20;
  await using cluster = await startProcessCluster({
    folder: join(folder, 'cluster'),
    size: 3,
    serverProgram,
    environment: { NODE_OPTIONS: `${heapFlag(options.memoryMib)} ${memoryFlag(options.memoryMib)}` },
    serverArgs: ['--limits-data-bytes-max', `${dataBytesMax}`],
  });
  const backupFile = join(folder, 'full.zklb');
  await runSteps(cluster, dataBytesMax, valueBytes, backupFile, report);
  await until('the digests to agree', async () => {
    const digests = new Set((await cluster.status()).map(({ status }) => status?.digest));
    return digests.size === 1 && !digests.has(undefined);
  });
  await cluster.stop({ force: true });
  report(
    'zkl-server restore',
    [await restore(serverProgram, options.memoryMib, backupFile, join(folder, 'restored'))],
    '',
  );
}

async function runSteps(
  cluster: ProcessCluster,
  dataBytesMax: number,
  valueBytes: number,
  backupFile: string,
  report: Report,
): Promise<void> {
  await using client = createClient({ endpoints: cluster.endpoints, logger: false, ...PATIENTLY });
  await using bystander = await SteadyWrites.start(cluster.endpoints, 50, 0);
  const tree = new FullTree(client, valueBytes, dataBytesMax);
  const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const startedMs = performance.now();
    await work();
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
    const peaks = cluster.members.map(({ pid }) => takePeakMiB(pid));
    report(name, peaks, `${seconds} s; another client waited up to ${bystander.takeLongestGapMs().toFixed(0)} ms`);
  };
  /** Stops a follower while `work` runs, and checks how it catches up. */
  const withoutFollower = async (
    signal: 'SIGKILL' | 'SIGSTOP',
    returnsBy: 'log' | 'snapshot',
    name: string,
    work: () => Promise<unknown>,
  ): Promise<void> => {
    const leaderId = (await cluster.leader()).id;
    const { id, logFile } = cluster.member((leaderId % 3) + 1);
    await cluster.kill(id, signal);
    const logStart = readFileSync(logFile).length;
    const { dataFolder } = cluster.member(leaderId);
    const lastSegment = segmentsOf(dataFolder).at(-1)!;
    await step(name, async () => {
      await work();
      if (returnsBy === 'log') return;
      while (segmentsOf(dataFolder).includes(lastSegment)) await tree.growLog(dataBytesMax / 32);
    });
    await step(`server ${id} ${signal === 'SIGSTOP' ? 'resumes' : 'restarts'}, by ${returnsBy}`, async () => {
      await (signal === 'SIGSTOP' ? cluster.kill(id, 'SIGCONT') : cluster.spawn([id]));
      await untilCaughtUp(cluster);
    });
    if (readFileSync(logFile).includes('snapshot_received', logStart) !== (returnsBy === 'snapshot'))
      throw new Error(`server ${id} did not catch up by ${returnsBy}`);
  };

  await step('fill', () => tree.fill());
  await withoutFollower('SIGKILL', 'log', 'overwrite a third', () => tree.overwrite(1 / 3));
  await withoutFollower('SIGKILL', 'snapshot', 'overwrite all during a backup', () =>
    Promise.all([tree.overwrite(), saveBackup(client, backupFile, PATIENTLY)]),
  );
  await withoutFollower('SIGSTOP', 'snapshot', 'replace half by larger values', () => tree.replaceByLarger());
  await step('the leader is killed and restarts', async () => {
    const { id } = await cluster.leader();
    await cluster.kill(id);
    await cluster.spawn([id]);
    await untilCaughtUp(cluster);
  });
}

async function untilCaughtUp(cluster: ProcessCluster): Promise<void> {
  const applied = async (): Promise<bigint[]> =>
    (await cluster.serving(undefined, PATIENTLY)).map(({ status }) => status!.appliedZxid);
  const newest = (await applied()).reduce((a, b) => (a > b ? a : b));
  await until(async () => (await applied()).every((zxid) => zxid >= newest), PATIENTLY.timeoutMs);
}

/** The files of a server's log, oldest first. */
function segmentsOf(dataFolder: string): string[] {
  return readdirSync(dataFolder)
    .filter((name) => /^log-[\da-f]+\.zkl$/.test(name))
    .sort();
}

/** Returns the peak memory of the command, in MiB. */
async function restore(
  serverProgram: string,
  memoryMib: number,
  backupFile: string,
  dataFolder: string,
): Promise<number> {
  const command = ['restore', backupFile, '--copy', '--no-wait', '--data-folder', dataFolder, '--port', '0'];
  const running = promisify(execFile)(process.execPath, [
    ...SERVER_NODE_FLAGS,
    heapFlag(memoryMib),
    serverProgram,
    ...command,
  ]);
  let peakMiB = 0;
  const timer = setInterval(() => (peakMiB = Math.max(peakMiB, takePeakMiB(running.child.pid))), 20);
  await running.finally(() => clearInterval(timer));
  return peakMiB;
}
