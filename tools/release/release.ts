import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { runProgramSync } from '../run-program.js';

/** The part of semver that this file uses. The package has no types. */
interface Semver {
  readonly valid: (version: string) => string | null;
  readonly lt: (one: string, other: string) => boolean;
}

const { valid, lt } = createRequire(import.meta.url)('semver') as Semver;

/** The version in an image's tag or a tarball's name, in the commands that users paste. */
export const SAMPLE_VERSION = /(?<=registry\.example\/zkl:)\d[\w.-]*\w|(?<=\bzkl-(?:[a-z]+-)*)\d[\w.-]*(?=\.tgz)/g;

/**
 * Gives every workspace a version, writes the commits since the last release into CHANGELOG.md,
 * commits and tags. Throws before it changes anything if something is wrong.
 *
 * @returns How many commits the changelog names.
 */
export function release(root: string, version: string, date: Date): number {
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

  const range = tags[0] === undefined ? [] : [`${tags[0]}..HEAD`];
  // Before the first release there is nothing that users could compare with.
  const subjects = tags[0] === undefined ? ['The first release.'] : git('log', '--format=%s', ...range).split('\n');
  const changelog = join(root, 'CHANGELOG.md');
  const earlier = existsSync(changelog) ? readFileSync(changelog, 'utf8').replace(/^# .*\n+/, '') : '';
  const day = date.toISOString().slice(0, 10);
  const lines = subjects.filter(Boolean).map((subject) => `- ${subject}`);
  writeFileSync(
    changelog,
    ['# Changelog', '', `## ${version} (${day})`, '', ...lines, '', earlier].join('\n').trimEnd() + '\n',
  );

  git('add', '--all');
  git('commit', '--quiet', '--message', `Release ${version}`);
  git('tag', '--annotate', tag, '--message', `zkl ${version}`);
  return lines.length;
}

/** Sets the version of a package.json and of its dependencies on other workspaces. */
function withVersion(manifest: string, old: string, version: string): string {
  return manifest
    .replace(`"version": "${old}"`, `"version": "${version}"`)
    .replaceAll(/("@zkl\/[^"]+": "~?)([^"]+)"/g, (all, start: string, wanted: string) =>
      wanted === old ? `${start}${version}"` : all,
    );
}
