import { serverCpuMs, startVersion, withCluster, type Version } from './bench-cluster.ts';
import { inAlternatingRounds, medianRatio } from './alternating-rounds.ts';
import { median, type Latencies } from './latencies.ts';
import { builtSdk } from './locks/built-sdk.ts';
import { Cleanup } from './cleanup.ts';
import { WriteLoad } from './write-load.ts';

/** Options of `bench writes`. */
export interface BenchWritesOptions {
  readonly servers: number;
  readonly clients: number;
  readonly inFlight: readonly number[];
  readonly rounds: number;
  /** The duration of one turn. */
  readonly seconds: number;
  readonly warmupSeconds: number;
  /** Measures new servers under a light load first, for this long. Default: not measured. */
  readonly coldSeconds?: number | undefined;
  /** Finally kills the leader this many times. Default: never. */
  readonly kills?: number | undefined;
  /** Measures the client and the servers of this commit, too. */
  readonly beside?: string | undefined;
  readonly valueBytes: number;
  readonly serverArgs: readonly string[];
}

type Print = (line: string) => void;

/** The figures of one turn, in the order of `COLUMNS`. */
type Figures = readonly number[];

const COLUMNS = ['writes/s', 'p50 ms', 'p99 ms', 'leader µs', 'servers µs', 'client µs'];
const DIGITS = [0, 3, 2, 1, 1, 1];
/** Writes per second on new servers. It is so low that V8 is still compiling after a minute. */
const COLD_RATE = 45;

/** Throughput, latency and CPU time per write through the SDK, as medians of rounds in turns. */
export async function benchWrites(options: BenchWritesOptions, print: Print): Promise<void> {
  const { servers, clients, rounds, seconds, valueBytes, beside } = options;
  await withCluster(options, async (cluster) => {
    await using cleanup = new Cleanup();
    const versions: Version[] = [{ name: 'zkl', sdk: await builtSdk(cleanup), cluster }];
    if (beside !== undefined) versions.push(await startVersion(cleanup, beside, options));
    print(`Node.js ${process.version}, ${servers} servers, ${clients} clients in one process, ${valueBytes} bytes`);
    print(`medians of ${rounds} rounds of ${seconds} s; CPU times are per write`);
    print(line('', COLUMNS));
    if (options.coldSeconds !== undefined) await measureCold(versions, options, options.coldSeconds, print);
    for (const [index, inFlight] of options.inFlight.entries()) {
      await using row = new Cleanup();
      const sides = await startLoads(row, versions, options, inFlight);
      // Later rows run mostly the same code as the first.
      await inAlternatingRounds(sides, Math.ceil(options.warmupSeconds / (index === 0 ? 1 : 4)), ({ load }) =>
        load.run(1_000),
      );
      printRow(
        `${inFlight} in flight`,
        versions,
        await inAlternatingRounds(sides, rounds, (side) => turn(side, seconds)),
        print,
      );
    }
    if (options.kills !== undefined) await measureFailover(versions, options, options.kills, print);
  });
}

interface Side extends Version {
  readonly load: WriteLoad;
}

async function startLoads(
  cleanup: Cleanup,
  versions: readonly Version[],
  { clients, valueBytes }: BenchWritesOptions,
  inFlight: number,
): Promise<Side[]> {
  const sides: Side[] = [];
  for (const version of versions) {
    const { endpoints } = version.cluster;
    const makeClient = () => version.sdk.createClient({ endpoints });
    const load = await WriteLoad.start({ endpoints, makeClient, clients, inFlight, valueBytes, znodes: 1_000 });
    cleanup.defer(() => load[Symbol.asyncDispose]());
    sides.push({ ...version, load });
  }
  return sides;
}

async function turn({ cluster, load }: Side, seconds: number): Promise<Figures> {
  const { id: leader } = await cluster.leader();
  const before = await serverCpuMs(cluster);
  const ownBefore = process.cpuUsage();
  const { latencies, elapsedMs } = await load.run(seconds * 1_000);
  const own = process.cpuUsage(ownBefore);
  const after = await serverCpuMs(cluster);
  const used = (id: number): number => after.get(id)! - before.get(id)!;
  const all = cluster.members.reduce((sum, { id }) => sum + used(id), 0);
  const cpuUs = [used(leader), all, (own.user + own.system) / 1_000].map((ms) => (ms * 1_000) / latencies.count);
  return [(latencies.count / elapsedMs) * 1_000, ...latencies.percentiles(0.5, 0.99), ...cpuUs];
}

async function measureCold(
  versions: readonly Version[],
  options: BenchWritesOptions,
  seconds: number,
  print: Print,
): Promise<void> {
  await using cleanup = new Cleanup();
  const sides = await startLoads(cleanup, versions, options, 1);
  const figuresOf = (latencies: Latencies): Figures => [COLD_RATE, ...latencies.percentiles(0.5, 0.99)];
  const figures = await inAlternatingRounds(sides, seconds, async ({ load }) =>
    figuresOf(await load.pace(COLD_RATE, COLD_RATE)),
  );
  printRow(`cold, first ${seconds} s`, versions, figures, print);
}

async function measureFailover(
  versions: readonly Version[],
  options: BenchWritesOptions,
  kills: number,
  print: Print,
): Promise<void> {
  await using cleanup = new Cleanup();
  const sides = await startLoads(cleanup, versions, options, 1);
  const timesMs = await inAlternatingRounds(sides, kills, async ({ cluster, load }) => {
    await load.run(1_000);
    const { id, pid } = cluster.member((await cluster.leader()).id);
    const killedAtMs = performance.now();
    process.kill(pid!, 'SIGKILL');
    await load.pace(1, 1);
    const elapsedMs = performance.now() - killedAtMs;
    await cluster.restart(id);
    return elapsedMs;
  });
  print('from a killed leader to the next write, min / median / max');
  for (const [index, times] of timesMs.entries()) {
    const spread = [Math.min(...times), median(times), Math.max(...times)].map((ms) => ms.toFixed(0));
    print(line(`  ${versions[index]!.name}`, [`${spread.join(' / ')} ms`]));
  }
}

function printRow(title: string, versions: readonly Version[], turns: readonly Figures[][], print: Print): void {
  const columns = turns.map((rounds) => rounds[0]!.map((_, column) => rounds.map((figures) => figures[column]!)));
  print(title);
  for (const [index, own] of columns.entries()) {
    print(
      line(
        `  ${versions[index]!.name}`,
        own.map((values, column) => median(values).toFixed(DIGITS[column])),
      ),
    );
  }
  const [own, other] = columns;
  if (other !== undefined)
    print(
      line(
        '  ratio',
        own!.map((values, column) => medianRatio(values, other[column]!).toFixed(2)),
      ),
    );
}

function line(title: string, cells: readonly string[]): string {
  return title.padEnd(22) + cells.map((cell) => cell.padStart(12)).join('');
}
