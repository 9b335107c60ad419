import { setTimeout as delay } from 'node:timers/promises';
import { epochOf } from '../faults/failover.js';
import { leaderOf, minorityWith } from '../faults/fault.js';
import { PATIENCE_MS } from '../../support/until.js';
import { nowUs } from '../history/history-recorder.js';
import { atMost, describeTimes, runScenario, type Scenario, type ScenarioContext } from './scenario.js';

const SERVES_WITHIN_MS = 2_000;
const EPOCHS_MAX = 3;
const LASTS_MS = 4_000;

/** The partitions to test, each defined relative to the current leader. */
const PARTITIONS: Readonly<Record<string, (context: ScenarioContext, leader: number) => void>> = {
  'majority and minority': (context, leader) => {
    const side = minorityWith(context, leader);
    context.network.partition(side, rest(context, side));
  },
  'leader alone': (context, leader) => context.network.partition([leader], [...rest(context, [leader]), 'clients']),
  'one way, in': (context, leader) => {
    for (const other of rest(context, [leader])) context.network.oneWay(other, leader, { blocked: true });
  },
  'one way, out': (context, leader) => {
    for (const other of rest(context, [leader])) context.network.oneWay(leader, other, { blocked: true });
  },
  bridge: (context, leader) => {
    const others = rest(context, [leader]);
    const half = Math.ceil(others.length / 2);
    context.network.partition(others.slice(0, half), others.slice(half));
  },
};

function rest({ network }: ScenarioContext, side: readonly number[]): number[] {
  return network.ids.filter((id) => !side.includes(id));
}

/** Partitions the network in several ways that each leave a majority connected. */
export const partitions: Scenario = {
  name: 'partitions',
  criterion: `the majority serves within ${SERVES_WITHIN_MS} ms, with at most ${EPOCHS_MAX} epochs a partition`,
  run: (options) =>
    runScenario('partitions', options, async (context) => {
      const lines: string[] = [];
      for (const [name, cut] of Object.entries(PARTITIONS)) {
        const gaps: number[] = [];
        let epochs = 0;
        for (let round = 0; round < (options.times ?? 3); round += 1) {
          const seen = await partitionOnce(context, cut);
          gaps.push(seen.gapMs);
          epochs = Math.max(epochs, seen.epochs);
        }
        lines.push(`${describeTimes(name, gaps)}; epochs at most ${epochs}`);
        atMost(`${name}: to the next acknowledged write, in ms`, Math.max(...gaps), SERVES_WITHIN_MS);
        atMost(`${name}: epochs`, epochs, EPOCHS_MAX);
      }
      return [...lines, await flapping(context)];
    }),
};

async function partitionOnce(
  context: ScenarioContext,
  cut: (context: ScenarioContext, leader: number) => void,
): Promise<{ readonly gapMs: number; readonly epochs: number }> {
  const { trial, network, cluster, tally } = context;
  await trial.acknowledgedWrites(50);
  const leader = await leaderOf(context);
  const epochBefore = epochOf(trial.acknowledged);
  const atUs = nowUs();
  cut(context, leader);
  await delay(LASTS_MS);
  network.heal({ cut: context.random.below(2) === 0 });
  await cluster.serving(undefined, { timeoutMs: PATIENCE_MS });
  await trial.acknowledgedWrites(20);
  const gapMs = tally.nextAcknowledgementMs(atUs) ?? Number.POSITIVE_INFINITY;
  return { gapMs, epochs: epochOf(trial.acknowledged) - epochBefore };
}

/**
 * Repeatedly disconnects and reconnects a follower, which must hardly disturb the other servers.
 */
async function flapping({ cluster, network, trial, tally }: ScenarioContext): Promise<string> {
  const { id: leader } = await cluster.leader();
  const id = network.ids.find((other) => other !== leader) ?? 0;
  const epochBefore = epochOf(trial.acknowledged);
  const atUs = nowUs();
  for (let time = 0; time < 10; time += 1) {
    network.partition(
      [id],
      network.ids.filter((other) => other !== id),
    );
    await delay(300);
    network.heal({ cut: time % 2 === 0 });
    await delay(300);
  }
  await cluster.serving(undefined, { timeoutMs: PATIENCE_MS });
  await trial.acknowledgedWrites(20);
  const epochs = epochOf(trial.acknowledged) - epochBefore;
  atMost('flapping: epochs', epochs, EPOCHS_MAX);
  return `flapping: longest write gap ${tally.longestGapMs(atUs).toFixed(0)} ms; epochs ${epochs}`;
}
