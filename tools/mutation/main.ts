/**
 * `npx nx mutate tools GROUP...` runs Stryker on groups of `groups.ts`, and lists the mutants that
 * no test noticed. See docs/internals/testing.md.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { join, posix } from 'node:path';
import { parseArgs } from 'node:util';
import { installOnDemand } from '../install-on-demand.js';
import { GROUPS, type Group } from './groups.js';
import { printSummary, readReport, survivorRanges } from './report.js';

const STRYKER = join(import.meta.dirname, 'stryker');
const REPORTS = 'reports/mutation';

/** What remains are conditions, comparisons, logical and arithmetic operators, and blocks. */
const EXCLUDED_MUTATIONS = [
  'ArrayDeclaration',
  'ArrowFunction',
  'BooleanLiteral',
  'MethodExpression',
  'ObjectLiteral',
  'OptionalChaining',
  'Regex',
  'StringLiteral',
];

function runStryker(name: string, group: Group, onlySurvivors: boolean): void {
  const toPath = (file: string): string => posix.join(group.directory, file);
  const files = [...group.sources, ...group.tests].map((file) => toPath(file).replace(/:.*/, ''));
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) throw new Error(`${missing} does not exist: correct the group ${name}.`);

  const report = `${REPORTS}/${name}.json`;
  if (!onlySurvivors) rmSync(report, { force: true });
  const options = {
    mutate: onlySurvivors ? survivorRanges(readReport(report)) : group.sources.map(toPath),
    mutator: { excludedMutations: EXCLUDED_MUTATIONS },
    ignoreStatic: true,
    // The sandbox holds only the group. `vitest.config.ts` takes the rest from the repository.
    ignorePatterns: ['**', ...files.map((file) => `!/${file}`)],
    symlinkNodeModules: false,
    disableTypeChecks: false,
    tempDirName: `.temp/mutation-${name}`,
    cleanTempDir: 'always',
    testRunner: 'vitest',
    vitest: { configFile: join(import.meta.dirname, 'vitest.config.ts'), related: false },
    concurrency: 1,
    // A timeout counts as a detected mutant, so a busy machine must not cause one.
    timeoutMS: 15_000,
    // The report keeps the results of the mutants that this run leaves out.
    incremental: true,
    incrementalFile: report,
    force: true,
    reporters: ['progress-append-only'],
  };
  if (options.mutate.length > 0) {
    const config = `${REPORTS}/${name}.config.json`;
    writeFileSync(config, JSON.stringify(options));
    const program = join(STRYKER, 'node_modules/@stryker-mutator/core/bin/stryker.js');
    const { status } = spawnSync(process.execPath, [program, 'run', config], { stdio: 'inherit' });
    if (status !== 0) process.exit(1);
  }
  printSummary(readReport(report));
}

const { values, positionals: names } = parseArgs({
  allowPositionals: true,
  options: { survivors: { type: 'boolean', default: false } },
});
if (names.length === 0 || names.some((name) => !Object.hasOwn(GROUPS, name))) {
  console.error(`Usage: npx nx mutate tools GROUP... [--survivors]\nGroups: ${Object.keys(GROUPS).join(', ')}`);
  process.exit(2);
}
installOnDemand('Stryker', STRYKER);
mkdirSync(REPORTS, { recursive: true });
for (const name of names) runStryker(name, GROUPS[name]!, values.survivors);
