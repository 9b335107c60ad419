import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { buildProgram } from '../../tests/build/build-program.js';
import { thisRelease } from '../../tests/upgrade/programs.js';
import { changeReleases } from '../../tests/upgrade/trial.js';

/** Restarts three servers one by one, the leader last, while clients write, watch and lock. */
export async function benchRolling(
  { rate, rounds }: { readonly rate: number; readonly rounds: number },
  print: (line: string) => void,
): Promise<void> {
  const built = await buildProgram('@zkl/server', 'zkl-server');
  const releases = Array.from({ length: rounds + 1 }, () => thisRelease(built.program));
  const trial = changeReleases({ releases, rate, sdk: { createClient, Lock } });
  const { changes, writes, faults, equalStates } = await trial.finally(() => built.remove());
  print('longest time without an acknowledgement, for each restart');
  for (const role of ['follower', 'leader']) {
    const gaps = changes.filter(({ wasLeader }) => wasLeader === (role === 'leader'));
    print(`  of a ${role}: ${gaps.map(({ gapMs }) => gapMs.toFixed(0)).join(', ')} ms`);
  }
  print(`${writes} writes, ${faults.length} failed calls or other faults, states ${equalStates ? 'equal' : 'DIFFER'}`);
  for (const fault of faults.slice(0, 10)) print(`  ${fault}`);
  if (faults.length > 0 || !equalStates) process.exitCode = 1;
}
