/**
 * `npm run test:previous`: runs the samples of the previous release against the packages of the
 * working tree. Its arguments are those of `vitest run`. See docs/internals/releases.md.
 */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkOutSamples } from '../previous-tests/checkout.ts';
import { readIntendedBreaks } from '../previous-tests/intended-breaks.ts';
import { runTests } from '../previous-tests/run-tests.ts';
import { runWithoutTsx } from '../previous-tests/run-without-tsx.ts';
import { findProblems } from '../previous-tests/verdict.ts';
import { isInHistory, PREVIOUS_RELEASE } from '../release-source.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

const { name, commit } = PREVIOUS_RELEASE;
if (!isInHistory(commit)) {
  console.error(`git does not have release ${name} (${commit}): fetch the whole history`);
  process.exit(2);
}

const breaks = readIntendedBreaks();
const directory = mkdtempSync(join(tmpdir(), 'zkl-previous-'));
process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
process.once('SIGINT', () => process.exit(128 + constants.signals.SIGINT));
// Some tests start programs as another user.
chmodSync(directory, 0o755);

const files = checkOutSamples(ROOT, commit, directory);
runWithoutTsx(directory);
const outcomes = await runTests(directory, process.argv.slice(2));
const problems = findProblems(outcomes, breaks, files);
if (problems.length > 0) {
  console.error(`\nFAIL: the samples of release ${name}\n${[...new Set(problems)].join('\n')}`);
  console.error('Fix the product, or list the break in tests/upgrade/previous-tests/intended-breaks.txt.');
  process.exit(1);
}
const count = (state: string): number => outcomes.filter((outcome) => outcome.state === state).length;
const totals = `${count('passed')} passed, ${count('failed')} failed as intended, ${count('skipped')} skipped`;
console.log(`\nOK: the samples of release ${name}: ${totals}`);
process.exit(0);
