/**
 * `npm run test:previous`: runs the previous release's tests of public interfaces against the
 * working tree. Its arguments are those of `vitest run`. See docs/internals/releases.md.
 */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkOutTests } from '../previous-tests/checkout.js';
import { INTENDED_CHANGES } from '../previous-tests/intended-changes.js';
import { runTests } from '../previous-tests/run-tests.js';
import { findProblems } from '../previous-tests/verdict.js';
import { isInHistory, PREVIOUS_RELEASE } from '../release-source.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

const { name, commit } = PREVIOUS_RELEASE;
if (!isInHistory(commit)) {
  console.error(`git does not have release ${name} (${commit}): fetch the whole history`);
  process.exit(2);
}

const directory = mkdtempSync(join(tmpdir(), 'zkl-previous-'));
process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
process.once('SIGINT', () => process.exit(128 + constants.signals.SIGINT));
// Some tests start programs as another user.
chmodSync(directory, 0o755);

const files = await checkOutTests(ROOT, commit, directory);
const outcomes = await runTests(directory, process.argv.slice(2));
const problems = findProblems(outcomes, INTENDED_CHANGES, files);
if (problems.length > 0) {
  console.error(`\nFAIL: the tests of release ${name}\n${problems.join('\n')}`);
  console.error('Intended changes are listed in tests/upgrade/previous-tests/intended-changes.ts.');
  process.exit(1);
}
const failures = outcomes.filter(({ state }) => state === 'failed').length;
console.log(`\nOK: the tests of release ${name} found ${failures} intended change(s), and no other.`);
process.exit(0);
