import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { runProgramSync } from '../run-program.ts';

/** The part of semver that this file uses. The package has no types. */
interface Semver {
  readonly valid: (version: string) => string | null;
  readonly lt: (one: string, other: string) => boolean;
}

const { valid, lt } = createRequire(import.meta.url)('semver') as Semver;

/** The version in an image's tag or a tarball's name, in the commands that users paste. */
export const SAMPLE_VERSION = /(?<=registry\.example\/zkl:)\d[\w.-]*\w|(?<=\bzkl-(?:[a-z]+-)*)\d[\w.-]*(?=\.tgz)/g;

/**
 * Gives every workspace a version, commits and tags. Throws before it changes anything if something
 * is wrong.
 */
export function release(root: string, version: string): void {
  const git = (...args: readonly string[]): string => runProgramSync('git', args, { cwd: root }).trim();
  const { version: old } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  const tag = `v${version}`;
  const tags = git('tag', '--list', 'v*.*.*', '--sort=-creatordate', '--merged').split('\n').filter(Boolean);

  if (valid(version) !== version) throw new Error(`"${version}" is no version: give one such as 0.3.0.`);
  // The packages may already have the next version, whose prereleases sort before it.
  const last = valid(tags[0] ?? '');
  if (last !== null && lt(version, last)) throw new Error(`${version} is older than ${last}, the last release.`);
  if (tags.includes(tag)) throw new Error(`There is a tag ${tag} already: give a newer version.`);
  if (git('status', '--porcelain')) throw new Error('There are changes that are not committed: commit them first.');
  // A prerelease has the section of its final release.
  const heading = `## ${version.replace(/-.*/, '')}`;
  if (!readFileSync(join(root, 'CHANGELOG.md'), 'utf8').split(/\r?\n/).includes(heading))
    throw new Error(`CHANGELOG.md has no section "${heading}": describe the release for its users first.`);

  for (const path of git('ls-files', '--', 'package.json', '**/package.json').split('\n')) {
    const file = join(root, path);
    writeFileSync(file, withVersion(readFileSync(file, 'utf8'), old, version));
  }
  for (const path of git('ls-files', '--', '**/kustomization.yaml').split('\n').filter(Boolean)) {
    const file = join(root, path);
    writeFileSync(file, readFileSync(file, 'utf8').replace(`newTag: '${old}'`, `newTag: '${version}'`));
  }
  for (const path of git('ls-files', '--', '**/Chart.yaml').split('\n').filter(Boolean)) {
    const file = join(root, path);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(/^(version|appVersion): .*/gm, `$1: ${version}`));
  }
  for (const path of git('ls-files', '--', 'docs/*.md').split('\n').filter(Boolean)) {
    const file = join(root, path);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(SAMPLE_VERSION, version));
  }
  const lock = ['install', '--package-lock-only', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  runProgramSync('npm', lock, { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] });

  git('add', '--all');
  git('commit', '--quiet', '--message', `Release ${version}`);
  git('tag', '--annotate', tag, '--message', `zkl ${version}`);
}

/** Sets the version of a package.json and of its dependencies on other workspaces. */
function withVersion(manifest: string, old: string, version: string): string {
  return manifest
    .replace(`"version": "${old}"`, `"version": "${version}"`)
    .replaceAll(/("@zkl\/[^"]+": "~?)([^"]+)"/g, (all, start: string, wanted: string) =>
      wanted === old ? `${start}${version}"` : all,
    );
}
