import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { findWorkTree, runGit } from '../base/run-git.ts';

const IGNORED = ['ls-files', '-z', '--others', '--ignored', '--exclude-standard'];
/** A line of a `.gitignore` that matches a name at any depth, such as `*.key`, but not `*`. */
const NAME_PATTERN = /^(?!#|\*+\/?$)[^/\r\n]+\/?$/gm;

/**
 * The relative paths of what git ignores within a directory, which is given by its real path. If
 * git ignores the directory itself, such as the output of a build, that only calls `onIgnored`.
 *
 * @returns Undefined if the directory is in a working tree, but git fails.
 */
export function ignoredByGit(directory: string, onIgnored: () => void): ReadonlySet<string> | undefined {
  const top = findWorkTree(directory);
  const isIgnored = top !== undefined && top !== directory && runGit(directory, 'check-ignore', '-q', '.').status === 0;
  const names = isIgnored ? ignoredBelow(directory, top) : list(directory, ...IGNORED, '--directory');
  if (names === undefined) return top === undefined ? new Set() : undefined;
  if (isIgnored) onIgnored();
  return new Set(names.map((name) => (name === './' ? '' : `/${name.replace(/\/$/, '')}`)));
}

/** Git applies no rule below an ignored directory, so that and its ancestors are included again. */
function ignoredBelow(directory: string, top: string): string[] | undefined {
  const ancestors = relative(top, directory).split(sep);
  const included = ancestors.map((_, at) => `--exclude=!/${'*/'.repeat(at + 1)}`);
  const names = list(directory, ...IGNORED, ...included);
  if (names === undefined || names.length !== list(directory, 'ls-files', '-z', '--others')?.length) return names;
  // A rule such as `dist/*` matches every file, but not if the directory is the top of the working
  // tree. The index then describes other files, which `--cached` keeps from hiding these.
  return list(directory, '--work-tree=.', ...IGNORED, '--cached', ...inheritedRules(directory, top));
}

function list(directory: string, ...words: readonly string[]): string[] | undefined {
  const { status, stdout } = runGit(directory, ...words);
  return status === 0 ? stdout.split('\0').slice(0, -1) : undefined;
}

function inheritedRules(directory: string, top: string): string[] {
  if (directory === top) return [];
  const file = join(dirname(directory), '.gitignore');
  const patterns = (existsSync(file) && readFileSync(file, 'utf8').match(NAME_PATTERN)) || [];
  return [...inheritedRules(dirname(directory), top), ...patterns.map((pattern) => `--exclude=${pattern.trimEnd()}`)];
}
