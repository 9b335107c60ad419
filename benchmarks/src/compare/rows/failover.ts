import { setTimeout as delay } from 'node:timers/promises';
import { withGenerator, withServers, type Bench } from '../bench.ts';
import type { Generator } from '../generators/generator.ts';
import { spreadOf, type Metrics } from '../results.ts';
import type { Cluster } from '../systems/cluster.ts';
import { productOf, type SystemName } from '../systems/system.ts';
import { epochMs, gapsSince, longestPauseMs, slowestWriteMs, steady } from './steady-writer.ts';
import type { RowGroup } from './row-group.ts';

/** Writes per second while leaders fail. */
const RATE = 2_000;
const GAP_MS = 10;
const WINDOW_MS = 250;
const RECOVERY_TIMEOUT_MS = 30_000;
/** Pauses and writes that begin within this time of the signal belong to the failover. */
const AFFECTED_MS = 1_000;

/** The peers' clients know all servers, and each server has some of their connections. */
const flowArgs = (system: SystemName) => ({
  mode: 'flow',
  rate: RATE,
  'gap-ms': GAP_MS,
  'window-ms': WINDOW_MS,
  connections: productOf(system) === 'zkl' ? 1 : 12,
  move: 1,
});

/** ZooKeeper's leader is frozen once per round, because its followers wait 10 s every time. */
const freezesOf = ({ settings }: Bench, system: SystemName): number => (system === 'zookeeper' ? 1 : settings.freezes);

/** For how long a steady load gets no acknowledgement after the leader's failure. */
export const failover: RowGroup = {
  name: 'failover',
  rows: ['failover-kill', 'failover-freeze'],
  measure: (bench, system, record) =>
    withServers(bench, system, async (cluster) => {
      const measure = async (generator: Generator): Promise<void> => {
        const repeat = async (signal: 'SIGKILL' | 'SIGSTOP', times: number): Promise<Failure[]> => {
          const failures: Failure[] = [];
          while (failures.length < times) failures.push(await loseLeader(cluster, generator, signal));
          return failures;
        };
        await generator.next('ready');
        const kills = await repeat('SIGKILL', bench.settings.kills);
        // A client that reconnects late may still have writes of the last failover.
        await steady(generator, 1_000);
        const slowest = kills.map(({ atMs }) => slowestWriteMs(generator.all('window'), atMs, atMs + AFFECTED_MS));
        record('failover-kill', { slowestWrite: spreadOf(slowest)?.median ?? Number.NaN, ...pausesOf(kills) });
        record('failover-freeze', pausesOf(await repeat('SIGSTOP', freezesOf(bench, system))));
      };
      await withGenerator(bench, cluster, flowArgs(system), measure, { to: 'all' });
    }),
};

interface Failure {
  readonly atMs: number;
  readonly pauseMs: number;
}

function pausesOf(failures: readonly Failure[]): Metrics {
  const spread = spreadOf(failures.map(({ pauseMs }) => pauseMs));
  return spread === undefined ? {} : { median: spread.median, min: spread.min, max: spread.max };
}

async function loseLeader(cluster: Cluster, generator: Generator, signal: 'SIGKILL' | 'SIGSTOP'): Promise<Failure> {
  await steady(generator, 1_000);
  const leader = await cluster.leader();
  const atMs = epochMs();
  await cluster.signal(leader, signal);
  const pauseMs = await recovery(generator, atMs);
  if (signal === 'SIGSTOP') await cluster.signal(leader, 'SIGCONT');
  else await cluster.startServers([leader]);
  await cluster.ready();
  return { atMs, pauseMs };
}

/**
 * The longest pause that began within a second of `atMs`. Resolves once writes have been
 * acknowledged for another second.
 */
async function recovery(generator: Generator, atMs: number): Promise<number> {
  const deadline = epochMs() + RECOVERY_TIMEOUT_MS;
  while (epochMs() < deadline) {
    await delay(50);
    const gaps = gapsSince(generator, atMs).filter(({ from }) => from < atMs + AFFECTED_MS);
    const quietSince = Math.max(atMs, ...gaps.map(({ to }) => to));
    const flowing = generator
      .all('window')
      .some((event) => Number(event['at']) > quietSince + 2 * WINDOW_MS && Number(event['ops']) > 0);
    if (epochMs() < quietSince + 1_000 || !flowing) continue;
    return Math.max(GAP_MS, longestPauseMs(gaps, atMs));
  }
  throw new Error(`no write was acknowledged for ${RECOVERY_TIMEOUT_MS} ms`);
}
