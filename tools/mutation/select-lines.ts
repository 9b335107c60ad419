/** Selects the lines to mutate. */
import { execFileSync } from 'node:child_process';
import { posix } from 'node:path';
import type { Mutant } from './mutants.ts';

/** The first and the last line, counted from 1. */
export type Lines = readonly [number, number];
export const ALL_LINES: Lines = [1, Infinity];

const SOURCE = /^packages\/[^/]+\/src\/(?!testing\/|gen\/).*(?<!\.test|\.bench|\.d)\.ts$/;
/** These select the processes to kill, so a mutant could kill every process of the user. */
const NEVER_MUTATED = /^packages\/cli\/src\/(?:child-process\/(?!user-command)|local-cluster\/(?:process\/)?process-)/;

export const isMutable = (file: string): boolean => SOURCE.test(file) && !NEVER_MUTATED.test(file);

/** @param path - A file or a directory. */
export const isBelow = (file: string, path: string): boolean => `${file}/`.startsWith(posix.join(path, '/'));

export const overlaps = ({ line, lastLine }: Pick<Mutant, 'line' | 'lastLine'>, [first, last]: Lines): boolean =>
  line <= last && lastLine >= first;

/**
 * The lines of each TypeScript file that the working tree has added or edited since a commit. For
 * a branch that has moved on, the comparison starts at the common ancestor.
 */
export function changedLines(since: string, cwd = '.'): Map<string, Lines[]> {
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'core.quotePath=false', ...args], {
      cwd,
      encoding: 'utf8',
      stdio: 'pipe',
      maxBuffer: Infinity,
    });
  let base: string;
  try {
    base = git('merge-base', '--end-of-options', since, 'HEAD').trim();
  } catch (cause) {
    throw new Error(`Git knows no commit "${since}" that shares history with HEAD. Try --since main.`, { cause });
  }
  const format = ['--unified=0', '--inter-hunk-context=0', '--no-prefix', '--no-color', '--no-ext-diff'];
  const changed = new Map<string, Lines[]>();
  for (const diff of git('diff', ...format, '--find-renames', base, '--', '*.ts').split(/^diff --git /m)) {
    const file = /^\+\+\+ ([^\t\n]+\.ts)\t?$/m.exec(diff)?.[1];
    const lines = [...diff.matchAll(/^@@ \S+ \+(\d+)(?:,(\d+))? @@/gm)].flatMap(([, first, count = '1']): Lines[] =>
      count === '0' ? [] : [[Number(first), Number(first) + Number(count) - 1]],
    );
    if (file !== undefined) changed.set(file, lines);
  }
  for (const file of git('ls-files', '-z', '--others', '--exclude-standard', '*.ts').split('\0')) {
    if (file !== '') changed.set(file, [ALL_LINES]);
  }
  return changed;
}
