/**
 * `npx nx record-release tests`: records the files and messages of a release, as test data for
 * later releases.
 */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { isInHistory, ReleaseSource } from '../release-source.ts';

const USAGE = `usage:
  npx nx record-release tests -- <commit> <name>

Writes packages/*/testdata/releases/<name>: a data folder, a snapshot, commands, replies and frames,
made by the code of that commit. Do it once, when a release is made: \`npx nx record-release tests -- v0.2.0 0.2\`
A package's recording is not kept if it equals the one before it.
`;

const [commit, name] = process.argv.slice(2);
if (commit === undefined || name === undefined || !isInHistory(commit)) {
  console.error(commit === undefined || name === undefined ? USAGE : `git has no commit ${commit}`);
  process.exitCode = 1;
} else {
  const source = await ReleaseSource.of(commit);
  try {
    const program = await source.program('server', await source.addRecorder());
    const { status } = spawnSync(process.execPath, [program, resolve('packages'), name], { stdio: 'inherit' });
    process.exitCode = status ?? 1;
  } finally {
    await source.remove();
  }
}
