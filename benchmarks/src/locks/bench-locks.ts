import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startVersion, withCluster } from '../bench-cluster.ts';
import { inAlternatingRounds } from '../alternating-rounds.ts';
import { median } from '../latencies.ts';
import { builtSdk } from './built-sdk.ts';
import { Cleanup } from '../cleanup.ts';
import type { Surroundings } from '../stores/surroundings.ts';
import type { Contestant } from './contestant.ts';
import { etcdLocks } from './etcd.ts';
import { killedHolders } from './killed-holder.ts';
import { LOCK_LOADS, runLockLoad, type LockLoad } from './lock-load.ts';
import { lockTable, type Column } from './lock-table.ts';
import { permitTable } from './permits.ts';
import { postgresLocks } from './postgres.ts';
import { DURABLE_REDLOCK, redisLocks } from './redis.ts';
import { zklLocks } from './zkl.ts';

/** Options of `bench locks`. */
export interface BenchLocksOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  /** Of `ROW_NAMES`. Default: those of `LOCK_LOADS`. */
  readonly rows?: readonly string[] | undefined;
  /** Measures the client and the servers of this commit, too. */
  readonly beside?: string | undefined;
  /** Of `PEER_NAMES`, or false for none. Default: all. */
  readonly peers?: readonly string[] | false | undefined;
  readonly install: boolean;
}

type Print = (line: string) => void;

/** Waits in the queue that is drained. */
const WAITERS = 64;
const COLD_SECONDS = 3;
/** Measured without a warm-up, on new servers. */
const COLD: LockLoad = { title: `1 caller, the first ${COLD_SECONDS} s`, callers: 1 };

const PEERS: Readonly<Record<string, (surroundings: Surroundings) => Promise<Contestant | undefined>>> = {
  'redis-always': (surroundings) => redisLocks(surroundings, true),
  redis: (surroundings) => redisLocks(surroundings, false),
  etcd: etcdLocks,
  postgres: postgresLocks,
};

/** The values of `--rows` and `--peers`. */
export const ROW_NAMES: readonly string[] = [...Object.keys(LOCK_LOADS), 'cold', 'queue', 'killed', 'permits'];
export const PEER_NAMES: readonly string[] = Object.keys(PEERS);

/**
 * Locks acquired and released per second, by zkl and by its peers. All get the same warm-up, and
 * are measured in short turns, so that other load on the machine affects them alike.
 */
export async function benchLocks(options: BenchLocksOptions, print: Print): Promise<void> {
  await withCluster({ servers: 1 }, (one) =>
    withCluster({ servers: 3 }, (three) => benchClusters(one.endpoints, three.endpoints, options, print)),
  );
}

async function benchClusters(
  oneServer: readonly string[],
  threeServers: readonly string[],
  options: BenchLocksOptions,
  print: Print,
): Promise<void> {
  const { rows = Object.keys(LOCK_LOADS), peers = PEER_NAMES, rounds } = options;
  await using cleanup = new Cleanup();
  const folder = await mkdtemp(join(tmpdir(), 'zkl-locks-'));
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  const sdk = await builtSdk(cleanup);
  const three = await zklLocks('zkl, 3 servers', sdk, threeServers, cleanup);
  const one = await zklLocks('zkl, 1 server', sdk, oneServer, cleanup);
  // The two sides of each ratio have consecutive turns.
  const contestants = [three, one];
  const pairs: [string, string][] = [[one.name, DURABLE_REDLOCK]];
  if (options.beside !== undefined) {
    const beside = await startVersion(cleanup, options.beside, { servers: 3 });
    contestants.unshift(await zklLocks(beside.name, beside.sdk, beside.cluster.endpoints, cleanup));
    pairs.push([three.name, beside.name]);
  }
  for (const name of peers || []) {
    const peer = await PEERS[name]!({ cleanup, folder, say: print, mayInstall: options.install });
    if (peer !== undefined) contestants.push(peer);
  }

  const columns = await measureColumns([...contestants, ...contestants.flatMap(writesAlone)], rows, options, print);
  if (columns.size > 0) {
    print(`\nLocks, or pairs of writes, per second: medians of ${rounds} rounds of ${options.seconds} s\n`);
    for (const line of lockTable(columns, pairs)) print(line);
  }
  if (rows.includes('queue')) {
    const queues = contestants.filter(({ drain }) => drain !== undefined);
    const timesMs = await inAlternatingRounds(queues, rounds, ({ drain }) => drain!(WAITERS));
    print(`\nuntil ${WAITERS} waiters have all held one lock, min / median / max`);
    for (const [index, { name }] of queues.entries()) print(`  ${name}: ${spread(timesMs[index]!)}`);
  }
  if (rows.includes('permits')) {
    print(`\nPermits per second, and the longest wait: medians of ${rounds} rounds of ${options.seconds} s\n`);
    for (const line of await permitTable(contestants, options)) print(line);
  }
  if (rows.includes('killed')) {
    print('\nfrom kill -9 of a holder with endsWithConnection to the next holder, min / median / max');
    print(`  ${spread(await killedHolders(sdk, threeServers, rounds))}`);
  }
}

/** Two writes in place of a lock, which are measured in the same rounds as the free locks. */
function writesAlone({ name, write, transactions }: Contestant): Contestant[] {
  const plain = write && ((key: number) => write(key).then(() => write(key)));
  return Object.entries({ "the lock's two transactions": transactions, 'two plain writes': plain }).flatMap(
    ([what, withLock]) => (withLock ? [{ name: `${name}: ${what}`, canWait: false, withLock }] : []),
  );
}

async function measureColumns(
  contestants: readonly Contestant[],
  rows: readonly string[],
  { warmupSeconds, rounds, seconds }: BenchLocksOptions,
  print: Print,
): Promise<Map<LockLoad, Column>> {
  const columns = new Map<LockLoad, Column>();
  if (rows.includes('cold')) columns.set(COLD, await measure(contestants, COLD, COLD_SECONDS, 1));
  print('warming up');
  // Node.js optimizes code by how often it has run, so the warm-up uses the load with most calls.
  await measure(contestants, LOCK_LOADS.many, warmupSeconds, 1);
  for (const [name, load] of Object.entries(LOCK_LOADS)) {
    if (!rows.includes(name)) continue;
    print(`measuring ${load.title}`);
    await measure(contestants, load, 1, warmupSeconds / 4);
    columns.set(load, await measure(contestants, load, rounds, seconds));
  }
  return columns;
}

async function measure(
  contestants: readonly Contestant[],
  load: LockLoad,
  rounds: number,
  seconds: number,
): Promise<Column> {
  const sides = contestants.filter(({ canWait }) => canWait || load.sharedLocks === undefined);
  const figures = await inAlternatingRounds(sides, rounds, (side) => runLockLoad(side, load, seconds * 1_000));
  return new Map(sides.map(({ name }, index) => [name, figures[index]!]));
}

function spread(timesMs: readonly number[]): string {
  return `${[Math.min(...timesMs), median(timesMs), Math.max(...timesMs)].map((ms) => ms.toFixed(1)).join(' / ')} ms`;
}
