import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startProcessCluster } from '@zkl/cli/cluster';
import { ReleaseSource } from '../../../tests/upgrade/release-source.js';
import { withCluster } from '../bench-cluster.js';
import { builtSdk } from './built-sdk.js';
import { Cleanup } from './cleanup.js';
import { CONTENDERS, type Contestant, type Surroundings, type Turn } from './contestant.js';
import { etcdLocks } from './etcd.js';
import { killedHolders } from './killed-holder.js';
import { postgresLocks } from './postgres.js';
import { redisLocks } from './redis.js';
import { zklLocks, type Sdk } from './zkl.js';

/** Options of `bench locks`. */
export interface BenchLocksOptions {
  readonly rounds: number;
  readonly seconds: number;
  /** Measures the client and the servers of this commit, too. */
  readonly beside?: string | undefined;
  readonly peers: boolean;
  readonly install: boolean;
}

/** Locks that were taken and given back a second, within about `forMs`. */
type Rate = (forMs: number) => Promise<number>;

interface Row {
  readonly title: string;
  /** Undefined for who cannot do it. */
  readonly rateOf: (contestant: Contestant) => Rate | undefined;
}

/** Waits in the queue that is drained. */
const WAITERS = 64;
/** A few hundred calls do not make Node.js compile the code that they run through. */
const WARM_UP_MS = 3_000;

const ROWS: readonly Row[] = [
  { title: 'free locks, 1 caller', rateOf: ({ free }) => repeated(free, 1) },
  { title: 'free locks, 64 callers', rateOf: ({ free }) => repeated(free, 64) },
  { title: `one lock, ${CONTENDERS} callers`, rateOf: ({ contended }) => contended && repeated(contended, CONTENDERS) },
  {
    title: `one lock, ${WAITERS} wait already`,
    rateOf: ({ drain }) => drain && (async () => (WAITERS / (await drain(WAITERS))) * 1_000),
  },
];

/**
 * How many times a second locks are taken and given back: by zkl, by its two writes alone, and by
 * what others take. All are measured in turns that are short, so that what else the machine does
 * meets all of them alike. Ratios are those of the means.
 */
export async function benchLocks(options: BenchLocksOptions, print: (line: string) => void): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-locks-'));
  try {
    await withCluster({ servers: 3 }, async ({ endpoints }) => {
      await using cleanup = new Cleanup();
      const sdk = await builtSdk(cleanup);
      const zkl = await zklLocks('zkl', sdk, endpoints, cleanup);
      const contestants: Contestant[] = [
        { name: 'zkl, two single writes', free: zkl.twoWrites },
        zkl,
        ...(await besideLocks(options.beside, join(folder, 'beside'), cleanup)),
      ];
      if (options.peers) {
        const surroundings: Surroundings = { cleanup, folder, say: print, mayInstall: options.install };
        const peers = [
          await redisLocks(surroundings, true),
          await redisLocks(surroundings, false),
          await etcdLocks(surroundings),
          await postgresLocks(surroundings),
        ];
        contestants.push(...peers.filter((peer) => peer !== undefined));
      }
      print(`${options.rounds} rounds of ${options.seconds} s each, in turns: taken and given back, a second`);
      for (const row of ROWS) await measure(row, contestants, options, print);
      const freeAfterMs = spread(await killedHolders(sdk, endpoints, options.rounds));
      print('\nfrom kill -9 of a holder with endsWithConnection to the next holder, min / median / max');
      print(`  ${freeAfterMs.map((ms) => ms.toFixed(1)).join(' / ')} ms`);
    });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function besideLocks(
  commit: string | undefined,
  folder: string,
  cleanup: Cleanup,
): Promise<readonly Contestant[]> {
  if (commit === undefined) return [];
  const source = await ReleaseSource.of(commit);
  cleanup.defer(() => source.remove());
  const module = await source.module('client-sdk', ['@zkl/client-sdk', '@zkl/client-sdk/recipes/lock']);
  const serverProgram = await source.program('server', 'packages/server/src/bin/zkl-server.ts');
  const cluster = await startProcessCluster({ folder, size: 3, serverProgram, serverArgs: ['--log-level', 'warn'] });
  cleanup.defer(() => cluster.destroy());
  return [await zklLocks(`zkl at ${commit}`, (await import(module)) as Sdk, cluster.endpoints, cleanup)];
}

async function measure(
  { title, rateOf }: Row,
  contestants: readonly Contestant[],
  { rounds, seconds }: BenchLocksOptions,
  print: (line: string) => void,
): Promise<void> {
  const turns = contestants.flatMap((contestant) => {
    const rate = rateOf(contestant);
    return rate === undefined ? [] : [{ name: contestant.name, rate, rates: [] as number[] }];
  });
  for (const { rate } of turns) await rate(WARM_UP_MS);
  for (let round = 1; round <= rounds; round += 1) {
    for (const { rate, rates } of round % 2 === 0 ? turns : turns.toReversed()) {
      rates.push(await rate(seconds * 1_000));
    }
  }
  print(`\n${title.padEnd(34)} min / median / max       ratio to the first`);
  for (const { name, rates } of turns) {
    const [min, median, max] = spread(rates).map((rate) => Math.round(rate).toLocaleString('en'));
    const ratio = mean(rates) / mean(turns[0]!.rates);
    print(`  ${name.padEnd(32)} ${`${min} / ${median} / ${max}`.padEnd(24)} ${ratio.toFixed(2)}`);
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

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
