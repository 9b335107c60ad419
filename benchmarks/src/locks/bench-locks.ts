import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startVersion, withCluster } from '../bench-cluster.js';
import { inTurns, medianRatio } from '../in-turns.js';
import { builtSdk } from './built-sdk.js';
import { Cleanup } from './cleanup.js';
import { CONTENDERS, type Contestant, type Surroundings, type Turn } from './contestant.js';
import { etcdLocks } from './etcd.js';
import { killedHolders } from './killed-holder.js';
import { postgresLocks } from './postgres.js';
import { redisLocks } from './redis.js';
import { zklLocks } from './zkl.js';

/** Options of `bench locks`. */
export interface BenchLocksOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  /** Of `ROW_NAMES`. Default: all. */
  readonly rows?: readonly string[] | undefined;
  /** Measures the client and the servers of this commit, too. */
  readonly beside?: string | undefined;
  /** Of `PEER_NAMES`, or false for none. Default: all. */
  readonly peers?: readonly string[] | false | undefined;
  readonly install: boolean;
}

/** Locks that were taken and given back a second, within about `forMs`. */
type Rate = (forMs: number) => Promise<number>;

interface Row {
  readonly name: string;
  /** Measured without a warm-up, on servers that have done nothing else. */
  readonly isCold?: boolean;
  readonly title: string;
  /** Undefined for who cannot do it. */
  readonly rateOf: (contestant: Contestant) => Rate | undefined;
}

/** Waits in the queue that is drained. */
const WAITERS = 64;
const COLD_SECONDS = 3;

const ROWS: readonly Row[] = [
  {
    name: 'cold',
    isCold: true,
    title: `1 caller, the first ${COLD_SECONDS} s`,
    rateOf: ({ free }) => repeated(free, 1),
  },
  { name: 'one', title: 'free locks, 1 caller', rateOf: ({ free }) => repeated(free, 1) },
  { name: 'many', title: 'free locks, 64 callers', rateOf: ({ free }) => repeated(free, 64) },
  {
    name: 'contended',
    title: `one lock, ${CONTENDERS} callers`,
    rateOf: ({ contended }) => contended && repeated(contended, CONTENDERS),
  },
  {
    name: 'queue',
    title: `one lock, ${WAITERS} wait already`,
    rateOf: ({ drain }) => drain && (async () => (WAITERS / (await drain(WAITERS))) * 1_000),
  },
  {
    name: 'writes',
    title: 'two plain writes, 1 caller',
    rateOf: ({ twoWrites }) => twoWrites && repeated(twoWrites, 1),
  },
];

const PEERS: Readonly<Record<string, (surroundings: Surroundings) => Promise<Contestant | undefined>>> = {
  'redis-always': (surroundings) => redisLocks(surroundings, true),
  redis: (surroundings) => redisLocks(surroundings, false),
  etcd: etcdLocks,
  postgres: postgresLocks,
};

/** The values of `--rows` and `--peers`. */
export const ROW_NAMES: readonly string[] = [...ROWS.map(({ name }) => name), 'killed'];
export const PEER_NAMES: readonly string[] = Object.keys(PEERS);

/**
 * Locks acquired and released per second, by zkl and by its peers. All get the same warm-up, and
 * are measured in short turns, so that other load on the machine affects them alike.
 */
export async function benchLocks(options: BenchLocksOptions, print: (line: string) => void): Promise<void> {
  const { rows = ROW_NAMES, peers = PEER_NAMES } = options;
  const folder = await mkdtemp(join(tmpdir(), 'zkl-locks-'));
  try {
    await withCluster({ servers: 3 }, async ({ endpoints }) => {
      await using cleanup = new Cleanup();
      const sdk = await builtSdk(cleanup);
      const contestants: Contestant[] = [await zklLocks('zkl', sdk, endpoints, cleanup)];
      if (options.beside !== undefined) {
        const beside = await startVersion(cleanup, options.beside, { servers: 3 });
        contestants.push(await zklLocks(beside.name, beside.sdk, beside.cluster.endpoints, cleanup));
      }
      for (const name of peers || []) {
        const peer = await PEERS[name]!({ cleanup, folder, say: print, mayInstall: options.install });
        if (peer !== undefined) contestants.push(peer);
      }
      print(`${options.rounds} rounds of ${options.seconds} s each, in turns: locks acquired and released per second`);
      let { warmupSeconds } = options;
      for (const row of ROWS.filter(({ name }) => rows.includes(name))) {
        const cold = { warmupSeconds: 0, rounds: COLD_SECONDS, seconds: 1 };
        await measure(row, contestants, row.isCold ? cold : { ...options, warmupSeconds }, print);
        // Later rows run mostly the same code as the first.
        if (!row.isCold) warmupSeconds = Math.ceil(options.warmupSeconds / 4);
      }
      if (!rows.includes('killed')) return;
      const freeAfterMs = spread(await killedHolders(sdk, endpoints, options.rounds));
      print('\nfrom kill -9 of a holder with endsWithConnection to the next holder, min / median / max');
      print(`  ${freeAfterMs.map((ms) => ms.toFixed(1)).join(' / ')} ms`);
    });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function measure(
  { title, rateOf }: Row,
  contestants: readonly Contestant[],
  { warmupSeconds, rounds, seconds }: Pick<BenchLocksOptions, 'warmupSeconds' | 'rounds' | 'seconds'>,
  print: (line: string) => void,
): Promise<void> {
  const sides = contestants.flatMap((contestant) => {
    const rate = rateOf(contestant);
    return rate === undefined ? [] : [{ name: contestant.name, rate }];
  });
  await inTurns(sides, warmupSeconds, ({ rate }) => rate(1_000));
  const figures = await inTurns(sides, rounds, ({ rate }) => rate(seconds * 1_000));
  print(`\n${title.padEnd(34)} min / median / max       zkl ÷ this`);
  for (const [index, rates] of figures.entries()) {
    const [min, median, max] = spread(rates).map((rate) => Math.round(rate).toLocaleString('en'));
    const ratio = medianRatio(figures[0]!, rates).toFixed(2);
    print(`  ${sides[index]!.name.padEnd(32)} ${`${min} / ${median} / ${max}`.padEnd(24)} ${ratio}`);
  }
}

/** So many callers, each again and again. */
function repeated(turn: Turn, callers: number): Rate {
  return async (forMs) => {
    const beginMs = performance.now();
    let count = 0;
    const call = async (caller: number): Promise<void> => {
      while (performance.now() < beginMs + forMs) {
        await turn(caller);
        count += 1;
      }
    };
    await Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
    return (count / (performance.now() - beginMs)) * 1_000;
  };
}

function spread(values: readonly number[]): [number, number, number] {
  const sorted = values.toSorted((a, b) => a - b);
  return [sorted[0]!, sorted[Math.floor(sorted.length / 2)]!, sorted.at(-1)!];
}
