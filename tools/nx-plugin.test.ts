import { expect, test } from 'vitest';
import { createNodesV2 } from './nx-plugin.mjs';
import { findFiles } from './testing/tiers.ts';

interface Suite {
  readonly implicitDependencies: readonly string[];
  readonly namedInputs: { readonly helpers: readonly string[] };
}

function suiteOf(root: string): Suite {
  const createNodes = createNodesV2[1] as (files: string[]) => [string, { projects: Record<string, Suite> }][];
  return createNodes(findFiles(/\.ts$/, `${root}/`))[0]![1].projects[root]!;
}

test("a suite depends on the packages and tools that it reaches, also through another suite's helpers", () => {
  expect(suiteOf('tests/monitoring').implicitDependencies).toContain('@zkl/cli');
  expect(suiteOf('tests/upgrade').namedInputs.helpers).toContain('{workspaceRoot}/tools/run-program.ts');
});

test.each(['tests/sdk', 'tests/server'])('a change of the command line does not select %s', (root) => {
  expect(suiteOf(root).implicitDependencies, 'move tests that run zkl to tests/cli').not.toContain('@zkl/cli');
});
