import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findWorkTree, runGit } from '../base/run-git.js';

const LIST = ['ls-files', '-z', '--others', '--ignored', '--exclude-standard'];
/** A line of a `.gitignore` that matches a name at any depth, such as `*.key`, but not `*`. */
const NAME_PATTERN = /^(?!#|\*+\/?$)[^/\r\n]+\/?$/gm;

/**
 * The relative paths of what git ignores within a directory, which is given by its real path. It
 * does not count that git ignores the directory itself, as it does the output of a build.
 *
 * @returns Undefined if the directory is in a working tree, but git fails.
 */
export function ignoredByGit(directory: string): ReadonlySet<string> | undefined {
  const top = findWorkTree(directory);
  // Git applies no rule below an ignored directory, unless that is the top of the working tree.
  // The index then describes other files, which `--cached` keeps from hiding these.
  const isIgnored = top !== undefined && top !== directory && runGit(directory, 'check-ignore', '-q', '.').status === 0;
  const { status, stdout } = isIgnored
    ? runGit(directory, '--work-tree=.', ...LIST, '--cached', ...inheritedRules(directory, top))
    : runGit(directory, ...LIST, '--directory');
  if (status !== 0) return top === undefined ? new Set() : undefined;
  const names = stdout.split('\0').slice(0, -1);
  return new Set(names.map((name) => (name === './' ? '' : `/${name.replace(/\/$/, '')}`)));
}

function inheritedRules(directory: string, top: string): string[] {
  if (directory === top) return [];
  const file = join(dirname(directory), '.gitignore');
  const patterns = (existsSync(file) && readFileSync(file, 'utf8').match(NAME_PATTERN)) || [];
  return [...inheritedRules(dirname(directory), top), ...patterns.map((pattern) => `--exclude=${pattern.trimEnd()}`)];
}
