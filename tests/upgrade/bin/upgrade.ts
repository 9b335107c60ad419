/**
 * `npx nx upgrade tests`: runs rolling upgrades and downgrades under load, and measures the
 * clients' write gaps.
 */
import { parseArgs } from 'node:util';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { buildProgram } from '../../build/build-program.ts';
import { BuiltRelease, thisRelease } from '../programs.ts';
import { isInHistory, PREVIOUS_RELEASE } from '../release-source.ts';
import { changeReleases, type Change } from '../trial.ts';

const USAGE = `usage:
  npx nx upgrade tests                 three servers of release ${PREVIOUS_RELEASE.name} become this one, go back, and become it again
  npx nx upgrade tests -- --times 20   so often, each time with a new cluster

options:
  --rate <n>    writes a second; default 5000
  --old-sdk     the clients are of release ${PREVIOUS_RELEASE.name} too
`;

const { values } = parseArgs({
  options: {
    rate: { type: 'string', default: '5000' },
    times: { type: 'string', default: '1' },
    'old-sdk': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

function show({ serverId, to, wasLeader, gapMs, stopMs, startMs }: Change): void {
  const who = `server ${serverId}${wasLeader ? ', the leader,' : ''} as ${to}`;
  const times = `stopped in ${stopMs.toFixed(0)} ms, back after ${startMs.toFixed(0)} ms`;
  console.log(`  ${who}: ${gapMs.toFixed(0)} ms without an acknowledgement; ${times}`);
}

function median(numbers: readonly number[]): number {
  return [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? 0;
}

async function main(): Promise<void> {
  const [last, built, cli] = await Promise.all([
    BuiltRelease.build(PREVIOUS_RELEASE),
    buildProgram('@zkl/server', 'zkl-server'),
    buildProgram('@zkl/cli', 'zkl'),
  ]);
  const gaps: number[] = [];
  try {
    const now = thisRelease(built.program);
    const sdk = values['old-sdk'] ? last.sdk : { createClient, Lock };
    const rate = Number(values.rate);
    for (let time = 1; time <= Number(values.times); time++) {
      const releases = [last.server, now, last.server, now];
      const report = await changeReleases({ releases, cliProgram: cli.program, sdk, rate, onChange: show });
      gaps.push(...report.changes.map(({ gapMs }) => gapMs));
      const states = report.equalStates ? 'equal states' : 'STATES THAT DIFFER';
      const histories = new Set(report.histories).size;
      console.log(`${time}: ${report.writes} writes, ${report.faults.length} faults, ${states}, ${histories} history`);
      for (const fault of report.faults.slice(0, 10)) console.error(`  ${fault}`);
      if (report.faults.length > 0 || !report.equalStates || histories > 1) process.exitCode = 1;
    }
    const [middle, longest] = [median(gaps).toFixed(0), Math.max(...gaps).toFixed(0)];
    console.log(`${gaps.length} changes: ${middle} ms without an acknowledgement (median), ${longest} ms (longest)`);
  } finally {
    await Promise.all([last.remove(), built.remove(), cli.remove()]);
  }
}

// Exit explicitly on a signal, so that the exit handler kills the servers too.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
if (values.help) console.log(USAGE);
else if (isInHistory(PREVIOUS_RELEASE.commit)) await main();
else {
  console.error(
    `git does not have release ${PREVIOUS_RELEASE.name} (${PREVIOUS_RELEASE.commit}): fetch the whole history`,
  );
  process.exitCode = 1;
}
