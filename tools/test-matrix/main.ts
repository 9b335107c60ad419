/**
 * The quick and ci tiers on every supported version of Node.js, and the packed packages in an
 * application that each of the usual package managers installs.
 *
 *     npm run test:matrix                       all versions
 *     npm run test:matrix -- 22 24              these
 *     npm run test:matrix -- 24 tests/server      these tests alone
 */
import { spawnSync } from 'node:child_process';
import { delimiter, dirname } from 'node:path';
import { nodeBinary } from './node-binary.js';

const VERSIONS = ['20', '22', '24', '26'];

const args = process.argv.slice(2);
const asked = args.filter((arg) => /^\d+$/.test(arg));
const tests = args.filter((arg) => !/^\d+$/.test(arg));
const failed: string[] = [];

/** Runs a step with one version of Node.js, and puts it first on the PATH for child processes. */
function step(what: string, node: string, ...command: readonly string[]): void {
  console.log(`\n== ${what}`);
  const path = `${dirname(node)}${delimiter}${process.env['PATH'] ?? ''}`;
  const { status } = spawnSync(node, command, { stdio: 'inherit', env: { ...process.env, PATH: path } });
  if (status !== 0) failed.push(what);
}

for (const version of asked.length === 0 ? VERSIONS : asked) {
  const node = nodeBinary(version);
  const report = `--outputFile.json=reports/node-${version}.json`;
  const tiers = tests.length > 0 ? [] : ['--mode', 'quick+ci'];
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', report, ...tiers];
  step(`tests on Node.js ${version}`, node, ...vitest, ...tests);
  if (tests.length > 0) continue;
  step(`build on Node.js ${version}`, node, 'node_modules/nx/dist/bin/nx.js', 'run-many', '--targets=build');
  const managers = ['npm', 'yarn', 'pnpm'];
  const check = ['--import', 'tsx', 'tools/check-app/main.ts'];
  step(`packages on Node.js ${version}`, node, ...check, ...managers);
  step(`the package from git on Node.js ${version}`, node, ...check, '--git', 'npm', 'yarn');
}

console.log(failed.length === 0 ? '\nall passed' : `\nfailed: ${failed.join(', ')}`);
process.exitCode = failed.length === 0 ? 0 : 1;
