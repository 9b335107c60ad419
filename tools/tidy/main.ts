/** `npm run tidy`: what neither compiler nor linter looks at. */
import { existsSync } from 'node:fs';
import { importsAgainstLayers } from './directory-layers.ts';
import { brokenLinks } from './doc-links.ts';
import { directoryCycleFindings } from './directory-cycles.ts';
import { dependenciesOutsideLayers, escapingImports, undeclaredImports } from './import-rules.ts';
import { missingOptionalDependencies, resolvedAddresses, type Lock } from './lockfile-rules.ts';
import { findWorkspaces, readRepository, type Finding } from './repository.ts';
import { textRules } from './text-rules.ts';
import { wideLines } from './line-width-rule.ts';

const files = readRepository(process.cwd());
const workspaces = findWorkspaces(files);
const lockFiles = files.filter(({ path }) => /(?:^|\/)package-lock\.json$/.test(path));

const findings: Finding[] = [
  ...files.flatMap((file) => [
    ...textRules.flatMap((rule) => rule(file)),
    ...undeclaredImports(file, workspaces),
    ...escapingImports(file, workspaces),
    ...importsAgainstLayers(file),
    ...wideLines(file),
  ]),
  ...brokenLinks(files, existsSync),
  ...directoryCycleFindings(files),
  ...dependenciesOutsideLayers(workspaces),
  ...lockFiles.flatMap(({ path, text }) => {
    const lock = JSON.parse(text) as Lock;
    return [...missingOptionalDependencies(lock), ...resolvedAddresses(lock)].map((finding) => ({ ...finding, path }));
  }),
];

for (const { path, line, message } of findings) console.error(`${path}${line ? `:${line}` : ''}: ${message}`);
if (!lockFiles.some(({ path }) => path === 'package-lock.json')) {
  console.error('tidy found no files: run it at the root of the repository');
  process.exitCode = 1;
} else if (findings.length > 0) {
  process.exitCode = 1;
} else {
  console.log(`${files.length} files are tidy.`);
}
