import { failOver } from '../faults/failover.js';
import { allServed, atMost, describeTimes, runScenario, type Scenario } from './scenario.js';
import { distributionOf } from '../bin/statistics.js';

const GAP_P99_MS_MAX = 1_500;
const WRITES_BETWEEN = 50;

/** Kills the leader repeatedly, and measures the failover time. */
export const leaderKills: Scenario = {
  name: 'leader-kills',
  criterion: `p99 to the next acknowledged write at most ${GAP_P99_MS_MAX} ms; roaming clients see no error`,
  run: (options) =>
    runScenario('leader-kills', options, async (context) => {
      const gaps: number[] = [];
      for (let round = 0; round < (options.times ?? 100); round += 1) {
        await context.trial.acknowledgedWrites(WRITES_BETWEEN);
        const { leader, gapMs } = await failOver(context.trial, 'SIGKILL');
        gaps.push(gapMs);
        await context.cluster.restart(leader);
      }
      atMost('p99 to the next acknowledged write, in ms', distributionOf(gaps).p99, GAP_P99_MS_MAX);
      return [describeTimes('kill to next acknowledged write', gaps), allServed(context)];
    }),
};

/** Kills all servers at once, and checks that no acknowledged write is lost. */
export const allKilled: Scenario = {
  name: 'all-killed',
  criterion: 'everything acknowledged is there when they are back',
  run: (options) =>
    runScenario('all-killed', options, async ({ cluster, trial }) => {
      const outages: number[] = [];
      for (let round = 0; round < (options.times ?? 50); round += 1) {
        await trial.acknowledgedWrites(WRITES_BETWEEN);
        const startedMs = performance.now();
        await Promise.all(cluster.members.map(({ id }) => cluster.kill(id)));
        await cluster.spawn();
        await trial.acknowledgedWrites(1);
        outages.push(performance.now() - startedMs);
      }
      return [describeTimes('kill of all to next acknowledged write', outages)];
    }),
};

/** Restarts all servers gracefully, one at a time, and checks that clients see no error. */
export const rollingRestart: Scenario = {
  name: 'rolling-restart',
  criterion: 'roaming clients see no error',
  run: (options) =>
    runScenario('rolling-restart', options, async (context) => {
      let restarts = 0;
      for (let round = 0; round < (options.times ?? 5); round += 1) {
        for (const { id } of context.cluster.members) {
          await context.trial.acknowledgedWrites(WRITES_BETWEEN);
          await context.cluster.restart(id);
          restarts += 1;
        }
      }
      return [`restarts: ${restarts}`, allServed(context)];
    }),
};
