import { expect, test } from 'vitest';
import { undeclaredPages } from './undeclared-pages.ts';

test.each([
  ['tests/cli/a.test.ts', 'docs/tour.md'],
  ['tests/cli/a.test.ts', 'packages/wire/README.md'],
  ['tests/monitoring/a.test.ts', 'docs/operating/telemetry.md'],
  ['tests/docs/a.test.ts', 'CONTRIBUTING.md'],
  ['tests/sdk/a.nightly.test.ts', 'docs/locks.md'],
  ['tests/sdk/a.release.test.ts', 'docs/locks.md'],
  ['packages/wire/src/a.test.ts', 'packages/wire/README.md'],
  ['packages/wire/src/a.test.ts', '../tmp/README.md'],
])('%s may read %s', (file, page) => {
  expect(undeclaredPages(file, [page])).toBeUndefined();
});

test.each([
  ['tests/cli/a.test.ts', 'docs/locks.md', 'tests/cli'],
  ['tests/cli/a.test.ts', 'packages/wire/testdata/README.md', 'tests/cli'],
  ['tests/sdk/races/a.ci.test.ts', 'README.md', 'tests/sdk'],
  ['tools/site/a.test.ts', 'docs/locks.md', 'tools'],
])('%s must declare %s', (file, page, project) => {
  expect(undeclaredPages(file, [page])).toContain(`${project}/project.json: "{workspaceRoot}/${page}"`);
});

test("a package's test is not told to declare a page", () => {
  expect(undeclaredPages('packages/wire/src/a.test.ts', ['docs/locks.md'])).toMatch(
    /tests\/docs\. It reads docs\/locks/,
  );
});
