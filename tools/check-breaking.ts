/**
 * Runs `buf breaking` against the latest release. Without a release, it compares with the commit
 * where this branch left main or, on main, with the previous commit. It passes if there is no base:
 * a first commit, a shallow clone, or a base without these modules. If a commit announces the break
 * (`feat!: ...` or `BREAKING CHANGE:`), the findings are printed but do not fail the check.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sync as spawnSync } from 'cross-spawn';

const modules = ['buf.yaml', 'proto', 'proto-vendor'];

function git(...args: string[]): string | undefined {
  const result = spawnSync('git', args, { encoding: 'utf8' });
  return result.status === 0 ? result.stdout.trim() : undefined;
}

function findBase(): string | undefined {
  const release = git('describe', '--tags', '--abbrev=0', '--match=v*');
  if (release) return release;
  const head = git('rev-parse', 'HEAD');
  const fork = git('merge-base', 'HEAD', 'origin/main') ?? git('merge-base', 'HEAD', 'main');
  return fork && fork !== head ? fork : git('rev-parse', '--verify', '--quiet', 'HEAD~1');
}

function hasModules(base: string): boolean {
  return modules.every((path) => git('cat-file', '-e', `${base}:${path}`) !== undefined);
}

function isAnnounced(base: string): boolean {
  return /^(?:[a-z]+(?:\([^)]*\))?!:|BREAKING[ -]CHANGE:)/m.test(git('log', '--format=%B', `${base}..HEAD`) ?? '');
}

function compare(base: string): number {
  const folder = mkdtempSync(join(tmpdir(), 'zkl-breaking-'));
  try {
    const archive = execFileSync('git', ['archive', base, '--', ...modules]);
    execFileSync('tar', ['-xf', '-'], { cwd: folder, input: archive });
    return spawnSync('buf', ['breaking', '--against', folder], { stdio: 'inherit' }).status ?? 1;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const base = findBase();
if (!base || !hasModules(base)) {
  console.log('No earlier version of the proto files to compare with.');
} else if (compare(base) === 0) {
  console.log(`No breaking change since ${base}.`);
} else if (isAnnounced(base)) {
  console.log(`Breaking changes since ${base}, announced in the commits.`);
} else {
  console.error(`Breaking changes since ${base}. Mean it? Say so in a commit: "feat!: ..." or "BREAKING CHANGE: ...".`);
  process.exitCode = 1;
}
