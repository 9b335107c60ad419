import { appendFile, mkdir, readFile, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { findWorkTree, runGit } from '../base/run-git.ts';
import { escapeName } from '../output/format-value.ts';
import type { Output } from '../output/output.ts';

/** The exit code of `git check-ignore` for a file in a repository that no pattern matches. */
const NOT_IGNORED = 1;

/**
 * Makes git ignore each new secret that it would commit. It prints a note, because `git clean -X`
 * deletes ignored files.
 */
export async function hideFromGit(output: Output, ...files: readonly string[]): Promise<void> {
  for (const given of files) {
    const file = await realpath(given).catch(() => given);
    await hideMatchesFromGit(output, dirname(file), basename(file), escapePattern(basename(file)));
  }
}

/** Like `hideFromGit`, for the files of a directory that match a pattern, such as `name`. */
export async function hideMatchesFromGit(
  output: Output,
  directory: string,
  name: string,
  pattern = name,
): Promise<void> {
  const [list, file] = [await excludeFromGit(directory, name, pattern), escapeName(join(directory, name))];
  // This check reports a read-only repository, a tracked file or an overriding pattern.
  if (checkIgnore(directory, name) === NOT_IGNORED)
    output.note(`${file} is secret, but git would commit it: keep it out of the repository`);
  else if (list !== undefined) output.note(`${file} is secret, so it was added to ${list}`);
}

/**
 * Makes git ignore the files of a directory that match a pattern, unless it already ignores `name`.
 * The user's own `.gitignore` is changed only where git cannot run.
 *
 * @returns The name of the list to which the pattern was added, if it was.
 */
export async function excludeFromGit(given: string, name: string, pattern = name): Promise<string | undefined> {
  try {
    const directory = await realpath(given);
    const status = checkIgnore(directory, name);
    const hasGit = status === NOT_IGNORED;
    if (status === 0 || (!hasGit && findWorkTree(directory) === undefined)) return undefined;
    const ask = (...words: string[]): string => runGit(directory, 'rev-parse', ...words).stdout.slice(0, -1);
    const list = hasGit ? resolve(directory, ask('--git-path', 'info/exclude')) : join(directory, '.gitignore');
    const line = `\n/${hasGit ? escapePattern(ask('--show-prefix')) : ''}${pattern}\n`;
    if ((await readFile(list, 'utf8').catch(() => '')).includes(line)) return undefined;
    await mkdir(dirname(list), { recursive: true });
    await appendFile(list, line);
    return hasGit ? '.git/info/exclude' : '.gitignore';
  } catch {
    return undefined;
  }
}

function escapePattern(path: string): string {
  return path.replaceAll(/[\\*?[ ]/g, '\\$&').replaceAll(/[\r\n]/g, '?');
}

function checkIgnore(directory: string, name: string): number | null {
  return runGit(directory, 'check-ignore', '-q', `./${name}`).status;
}
