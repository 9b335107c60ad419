import { fork, type ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { createClient, type Client } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { sdkOf, startVersion, withCluster } from '../bench-cluster.ts';
import type { HolderCommand, HolderReport } from '../bin/lock-holder.ts';
import { usageOf } from '../compare/systems/usage.ts';
import { Cleanup } from '../cleanup.ts';

/** Options of `bench held-locks`. */
export interface BenchHeldLocksOptions {
  readonly locks: readonly number[];
  readonly seconds: number;
  /** The commits of the client and of the servers. Default: this tree. */
  readonly client?: string | undefined;
  readonly servers?: string | undefined;
}

/** The other client creates or deletes a znode among the locks this often. */
const WRITES_PER_SECOND = 10;

type Rows = Map<string, string>;

/** What many locks cost that one client holds with `withLock`, and how that grows. */
export async function benchHeldLocks(options: BenchHeldLocksOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const sdk = await sdkOf(cleanup, options.client);
  const program = fileURLToPath(await freshProgram('benchmarks/src/bin/lock-holder.ts'));
  const columns: Rows[] = [];
  for (const count of options.locks) {
    const run = async (cluster: ProcessCluster): Promise<Rows> => {
      const holder = fork(program, [sdk, cluster.endpoints.join(), String(count)], { execArgv: ['--expose-gc'] });
      return await measure(cluster, holder, count, options.seconds).finally(() => holder.kill('SIGKILL'));
    };
    await using servers = new Cleanup();
    const version = options.servers && (await startVersion(servers, options.servers, { servers: 3 }));
    columns.push(await (version ? run(version.cluster) : withCluster({ servers: 3 }, run)));
  }
  print(`| locks | ${options.locks.map((count) => count.toLocaleString('en')).join(' | ')} |`);
  print(`| --- |${' ---: |'.repeat(columns.length)}`);
  for (const row of columns[0]!.keys()) print(`| ${row} | ${columns.map((rows) => rows.get(row)).join(' | ')} |`);
}

async function measure(cluster: ProcessCluster, holder: ChildProcess, count: number, seconds: number): Promise<Rows> {
  await using other = createClient({ endpoints: cluster.endpoints });
  const rows: Rows = new Map();
  const time = async (row: string, work: () => Promise<unknown>): Promise<void> => {
    const startMs = performance.now();
    await work();
    rows.set(`${row}, s`, ((performance.now() - startMs) / 1_000).toFixed(1));
  };
  const empty = await ask(holder, 'measure');
  await time('acquire all', () => ask(holder, 'acquire'));
  const full = await ask(holder, 'measure');
  // V8 collects the garbage of the acquisitions once a process has been idle for a while.
  await sleep(2 * seconds * 1_000);
  const pids = [holder.pid, (await cluster.leader()).pid];
  const usage = () => Promise.all(pids.map(usageOf));
  rows.set("growth of the client's heap, MB", ((full.heapBytes - empty.heapBytes) / 1e6).toFixed(0));
  const residentMb = (await usage()).map(({ residentBytes }) => (residentBytes / 1e6).toFixed(0));
  rows.set('resident memory of client / leader, MB', residentMb.join(' / '));
  const cpu = async (row: string, work: () => Promise<unknown>): Promise<void> => {
    const [before, startMs] = [await usage(), performance.now()];
    await work();
    const elapsedMs = performance.now() - startMs;
    const shares = (await usage()).map(({ cpuMs }, index) => (cpuMs - before[index]!.cpuMs) / elapsedMs);
    rows.set(row, shares.map((share) => (100 * share).toFixed(1)).join(' / '));
  };
  await cpu('CPU of idle client / leader, % of a core', () => sleep(seconds * 1_000));
  await cpu(`the same with ${WRITES_PER_SECOND} other writes a second`, () => write(other, seconds));
  const { lostCount } = await ask(holder, 'measure');
  if (lostCount > 0) throw new Error(`${lostCount} of ${count} locks were lost`);
  await other.deleteRecursive(`/rooms/${count - 1}`);
  await time('notice the deletion of the last lock', () => ask(holder, 'awaitLoss'));
  await time('release all with close()', () => ask(holder, 'close'));
  return rows;
}

async function write(client: Client, seconds: number): Promise<void> {
  for (let count = 0; count < seconds * WRITES_PER_SECOND; count++) {
    const writing = count % 2 === 0 ? client.create('/rooms/other') : client.delete('/rooms/other');
    await Promise.all([writing, sleep(1_000 / WRITES_PER_SECOND)]);
  }
}

function ask(holder: ChildProcess, command: HolderCommand): Promise<HolderReport> {
  return new Promise((resolve, reject) => {
    const onExit = (code: number | null): void => reject(new Error(`The holder has exited with ${code}`));
    holder.once('exit', onExit).once('message', (report: HolderReport) => {
      holder.off('exit', onExit);
      resolve(report);
    });
    holder.send(command, (error) => error && reject(error));
  });
}
