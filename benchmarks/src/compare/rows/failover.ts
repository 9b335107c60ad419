import { setTimeout as delay } from 'node:timers/promises';
import { withGenerator, withServers, type Bench } from '../bench.js';
import type { Generator } from '../generators/generator.js';
import { spreadOf, type Metrics } from '../results.js';
import type { Cluster } from '../systems/cluster.js';
import type { SystemName } from '../systems/system.js';
import { epochMs, gapsSince, longestPauseMs, steady } from './flow.js';
import { STARTING_SECONDS, type RowGroup } from './row-group.js';

/** Writes per second while leaders fail. */
const RATE = 2_000;
const GAP_MS = 10;
const WINDOW_MS = 250;
const RECOVERY_TIMEOUT_MS = 30_000;

/** For the time estimate: about how long one failure takes, including the server's return. */
const FAILURE_SECONDS: Readonly<Record<SystemName, number>> = { zkl: 3.5, etcd: 4.5, zookeeper: 7 };

/** The peers' clients know all servers, and each server has some of their connections. */
const flowArgs = (system: SystemName) => ({
  mode: 'flow',
  rate: RATE,
  'gap-ms': GAP_MS,
  'window-ms': WINDOW_MS,
  connections: system === 'zkl' ? 1 : 12,
  move: 1,
});

/** ZooKeeper's leader is frozen once per round, because its followers wait 10 s every time. */
const freezesOf = ({ settings }: Bench, system: SystemName): number => (system === 'zookeeper' ? 1 : settings.freezes);

/** For how long a steady load gets no acknowledgement after the leader's failure. */
export const failover: RowGroup = {
  name: 'failover',
  seconds: (bench, system) =>
    STARTING_SECONDS + (bench.settings.kills + freezesOf(bench, system)) * FAILURE_SECONDS[system],
  measure: (bench, system, record) =>
    withServers(bench, system, async (cluster) => {
      const measure = async (generator: Generator): Promise<void> => {
        const repeat = async (signal: 'SIGKILL' | 'SIGSTOP', times: number): Promise<Metrics> => {
          const gapsMs: number[] = [];
          while (gapsMs.length < times) gapsMs.push(await loseLeader(cluster, generator, signal));
          const { median = Number.NaN, min = Number.NaN, max = Number.NaN } = spreadOf(gapsMs) ?? {};
          return { median, min, max };
        };
        await generator.next('ready');
        record('failover-kill', await repeat('SIGKILL', bench.settings.kills));
        record('failover-freeze', await repeat('SIGSTOP', freezesOf(bench, system)));
      };
      await withGenerator(bench, cluster, flowArgs(system), measure, { to: 'all' });
    }),
};

async function loseLeader(cluster: Cluster, generator: Generator, signal: 'SIGKILL' | 'SIGSTOP'): Promise<number> {
  await steady(generator, 1_000);
  const leader = await cluster.leader();
  const atMs = epochMs();
  await cluster.signal(leader, signal);
  const tookMs = await recovery(generator, atMs);
  if (signal === 'SIGSTOP') await cluster.signal(leader, 'SIGCONT');
  else await cluster.startServers([leader]);
  await cluster.ready();
  return tookMs;
}

/**
 * The longest pause that began within a second of `atMs`. Resolves once writes have been
 * acknowledged for another second.
 */
async function recovery(generator: Generator, atMs: number): Promise<number> {
  const deadline = epochMs() + RECOVERY_TIMEOUT_MS;
  while (epochMs() < deadline) {
    await delay(50);
    const gaps = gapsSince(generator, atMs).filter(({ from }) => from < atMs + 1_000);
    const quietSince = Math.max(atMs, ...gaps.map(({ to }) => to));
    const flowing = generator
      .all('window')
      .some((event) => Number(event['at']) > quietSince + 2 * WINDOW_MS && Number(event['ops']) > 0);
    if (epochMs() < quietSince + 1_000 || !flowing) continue;
    return Math.max(GAP_MS, longestPauseMs(gaps, atMs));
  }
  throw new Error(`no write was acknowledged for ${RECOVERY_TIMEOUT_MS} ms`);
}
