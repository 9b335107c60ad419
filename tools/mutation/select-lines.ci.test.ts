import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ALL_LINES, changedLines, isMutable, overlaps } from './select-lines.ts';

it.each(['child-process/guarded-command', 'child-process/list-processes', 'local-cluster/process/process-identity'])(
  '%s, which selects processes to kill, is never mutated',
  (name) => {
    const path = `packages/cli/src/${name}.ts`;
    expect(existsSync(path)).toBe(true);
    expect(isMutable(path)).toBe(false);
  },
);

function repository() {
  const cwd = mkdtempSync(join(tmpdir(), 'zkl-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgSign=false'];
  const git = (...args: string[]) => execFileSync('git', [...identity, ...args], { cwd, stdio: 'pipe' });
  const write = (file: string, lines: string) => writeFileSync(join(cwd, file), lines.replace(/./g, '$&\n'));
  git('init', '--initial-branch=main');
  write('edited.ts', 'abcdefg');
  write('moved.ts', 'hijklmn');
  write('removed.ts', 'opq');
  git('add', '.');
  git('commit', '--message=first');
  return { cwd, git, write };
}

it('committed and uncommitted edits and new files count, but moved and deleted lines do not', () => {
  const { cwd, git, write } = repository();
  git('switch', '--create', 'topic');
  write('edited.ts', 'aXcdefg');
  git('mv', 'moved.ts', 'renamed.ts');
  git('rm', 'removed.ts');
  git('commit', '--all', '--message=second');
  write('edited.ts', 'aXcefgYZ');
  write('new.ts', 'rs');
  const changed = changedLines('main', cwd);
  expect([...changed.keys()]).toEqual(['edited.ts', 'new.ts']);
  expect(changed.get('edited.ts')?.map((lines) => lines.join('-'))).toEqual(['2-2', '7-8']);
  expect(changed.get('new.ts')).toEqual([ALL_LINES]);
});

it('the later commits of the other branch do not count', () => {
  const { cwd, git, write } = repository();
  write('edited.ts', 'aXcdefg');
  git('commit', '--all', '--message=second');
  git('switch', '--detach', 'HEAD~');
  expect(changedLines('main', cwd).size).toBe(0);
});

it('an unknown commit is named', () => {
  expect(() => changedLines('mian', repository().cwd)).toThrow('Git knows no commit "mian"');
});

it('a mutant is selected if any of its lines has changed', () => {
  const selected = [1, 2, 3, 4, 5].filter((line) => overlaps({ line: 2, lastLine: 4 }, [line, line]));
  expect(selected).toEqual([2, 3, 4]);
});
