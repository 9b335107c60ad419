/** Runs `buf breaking` against the previous release. `npx nx check-proto protocol` calls it. */
import { execFileSync } from 'node:child_process';
import { runProgramSync } from '../../../tools/run-program.ts';
import { isInHistory, PREVIOUS_RELEASE } from '../release-source.ts';

const { name, commit } = PREVIOUS_RELEASE;
if (!isInHistory(commit)) {
  console.error(
    `The proto files were not checked for breaking changes, because git does not have release ${name} ` +
      `(${commit}). Fetch the whole history: git fetch --unshallow`,
  );
  process.exit(2);
}

console.log(`Comparing the proto files with release ${name} (${commit}).`);
const input = execFileSync('git', ['archive', commit, 'buf.yaml', 'proto', 'proto-vendor']);
runProgramSync('buf', ['breaking', '--against', '-#format=tar'], { input, stdio: ['pipe', 'inherit', 'inherit'] });
