import { basename, dirname } from 'node:path';
import { runGit } from '../base/run-git.js';
import { escapeName } from '../output/format-value.js';
import type { Output } from '../output/output.js';

/** The exit code of `git check-ignore` for a file in a repository that no pattern matches. */
const NOT_IGNORED = 1;

/**
 * Prints a note for each new secret that git would commit. That happens only in a directory that
 * zkl did not create, where a `.gitignore` could hide the user's own files.
 */
export function warnIfInGit(output: Output, ...files: readonly string[]): void {
  for (const file of files.filter(isVisibleToGit))
    output.note(`${escapeName(file)} is secret, and inside a git repository: make sure that git ignores it`);
}

function isVisibleToGit(file: string): boolean {
  return runGit(dirname(file), 'check-ignore', '-q', `./${basename(file)}`).status === NOT_IGNORED;
}
