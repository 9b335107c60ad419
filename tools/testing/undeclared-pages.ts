/** Compares the pages that a test has read with the `testData` in its project's `project.json`. */
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { tierOf } from './tiers.ts';

/** Files outside the repository, and those that are installed or generated in it. */
const NO_PAGE = /^\.\.\/|^\w:|(?:^|\/)(?:node_modules|dist|reports|course-work)\//;
const PROJECT_ROOT = /^(?:(?:packages|tests)\/)?[^/]+/;

function testDataOf(project: string): string[] {
  const file = new URL(`../../${project}/project.json`, import.meta.url);
  if (!existsSync(file)) return [];
  const { namedInputs } = JSON.parse(readFileSync(file, 'utf8')) as { namedInputs?: { testData?: string[] } };
  return (namedInputs?.testData ?? []).map((input) => input.replace('{workspaceRoot}/', ''));
}

/**
 * Says which of these Markdown files the test must declare, if any. Tests of the nightly and
 * release tiers may read all, because no change selects them. Paths are relative to the root.
 */
export function undeclaredPages(testFile: string, paths: readonly string[]): string | undefined {
  if (paths.length === 0 || ['nightly', 'release'].includes(tierOf(testFile))) return undefined;
  const project = PROJECT_ROOT.exec(testFile)![0];
  const declared = [`${project}/**`, ...testDataOf(project)];
  const missing = paths.filter(
    (path) => !NO_PAGE.test(path) && !declared.some((glob) => posix.matchesGlob(path, glob)),
  );
  if (missing.length === 0) return undefined;
  const problem = `${testFile} reads pages whose changes would not select it. Move it to tests/docs`;
  // A page among a package's inputs would select every project that imports the package.
  if (project.startsWith('packages/')) return `${problem}. It reads ${missing.join(', ')}`;
  const entries = missing.map((path) => `"{workspaceRoot}/${path}"`).join(', ');
  return `${problem}, or add to namedInputs.testData in ${project}/project.json: ${entries}`;
}
