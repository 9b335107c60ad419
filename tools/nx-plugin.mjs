/**
 * Infers Nx targets from files, so that a new project cannot lack them. Each directory of `tests`
 * is a project of its own, so that a change runs only the integration tests that can notice it.
 */
import { posix } from 'node:path';

const LINT = 'oxlint --type-aware --report-unused-disable-directives-severity=error';

/** @param {string} root - A directory of `tests`. @param {readonly string[]} files */
function suite(root, files) {
  const hasTests = files.some((file) => file.startsWith(`${root}/`) && /(?<!\.nightly)\.test\.ts$/.test(file));
  const helpers = files.filter((file) => file.startsWith('tests/') && !file.endsWith('.test.ts'));
  const test = { command: 'vitest run --mode quick+ci', options: { cwd: root } };
  return {
    name: root.replace('/', '-'),
    // Suites import each other's helpers, so with edges between them, any test file would affect
    // them all. Instead, each depends on all helper files, and on the packages that those run.
    implicitDependencies: ['@zkl/cli', '@zkl/testing', '!tests-*'],
    namedInputs: { helpers: helpers.map((file) => `{workspaceRoot}/${file}`) },
    targets: { lint: { command: `${LINT} ${root}` }, ...(hasTests && { test }) },
  };
}

/** @param {string} root - A directory with a tsconfig.json. @param {readonly string[]} files */
function checks(root, files) {
  const configs = files.filter((file) => new RegExp(`^${root}/(?:src/.*/)?tsconfig.*json$`).test(file));
  const typecheck = { command: configs.map((config) => `tsc -p ${config}`).join(' && ') };
  return { targets: { typecheck, ...(root !== 'tests' && { lint: { command: `${LINT} ${root}` } }) } };
}

export const createNodesV2 = [
  '{**/tsconfig*.json,tests/*/**/*}',
  /** @param {readonly string[]} files */
  (files) => {
    const results = new Map();
    for (const file of files) {
      const isConfig = /^(?:packages\/)?[^/]+\/tsconfig\.json$/.test(file);
      const root = isConfig ? posix.dirname(file) : /^tests\/[^/]+/.exec(file)?.[0];
      if (root === undefined || results.has(root)) continue;
      results.set(root, [file, { projects: { [root]: (isConfig ? checks : suite)(root, files) } }]);
    }
    return [...results.values()];
  },
];
