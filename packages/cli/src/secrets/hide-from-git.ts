import { appendFile, mkdir, realpath } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { runGit } from '../base/run-git.js';
import { escapeName } from '../output/format-value.js';
import type { Output } from '../output/output.js';

/** The exit code of `git check-ignore` for a file in a repository that no pattern matches. */
const NOT_IGNORED = 1;

/**
 * Makes git ignore each new secret that it would commit, without a change to the user's own
 * `.gitignore`. It prints a note, because `git clean -X` deletes ignored files.
 */
export async function hideFromGit(output: Output, ...files: readonly string[]): Promise<void> {
  for (const file of files.filter(isVisibleToGit)) {
    // The second check reports a read-only repository, a tracked file or an overriding pattern.
    await exclude(file).catch(() => undefined);
    const state = isVisibleToGit(file)
      ? 'but git would commit it: keep it out of the repository'
      : 'so it was added to .git/info/exclude';
    output.note(`${escapeName(file)} is secret, ${state}`);
  }
}

async function exclude(file: string): Promise<void> {
  const directory = await realpath(dirname(file));
  const ask = (...words: string[]): string => runGit(directory, 'rev-parse', ...words).stdout.slice(0, -1);
  const list = resolve(directory, ask('--git-path', 'info/exclude'));
  const pattern = (ask('--show-prefix') + basename(file)).replaceAll(/[\\*?[ ]/g, '\\$&').replaceAll(/[\r\n]/g, '?');
  await mkdir(dirname(list), { recursive: true });
  await appendFile(list, `\n/${pattern}\n`);
}

function isVisibleToGit(file: string): boolean {
  return runGit(dirname(file), 'check-ignore', '-q', `./${basename(file)}`).status === NOT_IGNORED;
}
