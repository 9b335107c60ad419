import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { release } from './release.ts';

const workflow = readFileSync(new URL('../../.github/workflows/release.yml', import.meta.url), 'utf8');

let root: string;
const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const write = (path: string, manifest: object): void => {
  mkdirSync(join(root, path), { recursive: true });
  writeFileSync(join(root, path, 'package.json'), JSON.stringify(manifest, null, 2));
};
const pageOf = (version: string): string =>
  `Since 0.2.0, use registry.example/zkl:${version}. Or zkl-${version}.tgz, or ./zkl-client-sdk-${version}.tgz\n`;
const changelog = ['0.10.0', '0.9.0', '0.3.0', '0.2.0'].map((version) => `## ${version}\n\n- A change.\n`).join('\n');

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'zkl-release-'));
  write('.', { name: 'zkl', version: '0.2.0', private: true, workspaces: ['packages/*'] });
  write('packages/wire', { name: '@zkl/wire', version: '0.2.0' });
  write('packages/server', { name: '@zkl/server', version: '0.2.0', dependencies: { '@zkl/wire': '0.2.0' } });
  write('packages/adapter', { name: '@zkl/adapter', version: '0.2.0', peerDependencies: { '@zkl/wire': '~0.2.0' } });
  mkdirSync(join(root, 'deploy'));
  writeFileSync(join(root, 'deploy/kustomization.yaml'), "newTag: '0.2.0'\n");
  writeFileSync(join(root, 'deploy/Chart.yaml'), 'apiVersion: v2\nversion: 0.2.0\nappVersion: 0.2.0\n');
  mkdirSync(join(root, 'docs/operating'), { recursive: true });
  writeFileSync(join(root, 'docs/operating/deploy.md'), pageOf('0.2.0'));
  writeFileSync(join(root, 'CHANGELOG.md'), changelog);
  git('init', '--quiet');
  git('config', 'user.name', 'Somebody');
  git('config', 'user.email', 'somebody@example.org');
  git('add', '--all');
  git('commit', '--quiet', '--message', 'Begin');
});
afterEach(() => rmSync(root, { recursive: true }));

it('gives all packages the version, and leaves the changelog as it was written', () => {
  release(root, '0.2.0');
  writeFileSync(join(root, 'new.txt'), '');
  git('add', '--all');
  git('commit', '--quiet', '--message', 'Locks are fair');
  // A moving tag of the action is not a release.
  git('tag', '--annotate', 'v0', '--message', 'The action');

  release(root, '0.3.0');

  expect(JSON.parse(read('packages/server/package.json'))).toMatchObject({
    version: '0.3.0',
    dependencies: { '@zkl/wire': '0.3.0' },
  });
  expect(read('packages/adapter/package.json')).toContain('"@zkl/wire": "~0.3.0"');
  expect(read('package-lock.json')).not.toContain('0.2.0');
  expect(read('deploy/Chart.yaml')).toBe('apiVersion: v2\nversion: 0.3.0\nappVersion: 0.3.0\n');
  expect(read('deploy/kustomization.yaml')).toBe("newTag: '0.3.0'\n");
  expect(read('docs/operating/deploy.md')).toBe(pageOf('0.3.0'));
  expect(read('CHANGELOG.md')).toBe(changelog);
  expect(git('tag', '--points-at', 'HEAD')).toBe('v0.3.0\n');
  expect(git('status', '--porcelain')).toBe('');
});

it('takes a prerelease of the version that the packages have before it is released', () => {
  release(root, '0.2.0-rc.1');
  expect(git('tag', '--points-at', 'HEAD')).toBe('v0.2.0-rc.1\n');
  release(root, '0.2.0');
  expect(read('docs/operating/deploy.md')).toBe(pageOf('0.2.0'));
});

it('orders versions by their numbers, not as text', () => {
  release(root, '0.9.0');
  release(root, '0.10.0');
  expect(() => release(root, '0.9.1')).toThrow('is older than 0.10.0');
});

it('changes nothing if the version or the work tree is not right', () => {
  release(root, '0.3.0');
  const before = git('rev-parse', 'HEAD');
  expect(() => release(root, '0.3')).toThrow('is no version');
  expect(() => release(root, '0.2.9')).toThrow('is older than 0.3.0');
  expect(() => release(root, '0.3.0')).toThrow('a tag v0.3.0 already');
  expect(() => release(root, '0.4.0')).toThrow('CHANGELOG.md has no section "## 0.4.0"');
  writeFileSync(join(root, 'new.txt'), '');
  expect(() => release(root, '0.4.0')).toThrow('not committed');
  expect([git('rev-parse', 'HEAD'), git('status', '--porcelain')]).toEqual([before, '?? new.txt\n']);
});

it.each([
  ['v0.3.0', '--access public'],
  ['v0.3.0-rc.1', '--access public --tag next'],
])('publishes %s with a command that ends in %s', (tag, ending) => {
  const [command] = /npm run publish:all .*/.exec(workflow)!;
  const env = { ...process.env, GITHUB_REF_NAME: tag };
  expect(execFileSync('bash', ['-ec', `echo ${command}`], { env, encoding: 'utf8' })).toMatch(
    new RegExp(`${ending}\n$`),
  );
});

it('starts the workflow for a version, and not for a moving tag of the action', () => {
  const filters = [.../^ +tags: \[.*/m.exec(workflow)![0].matchAll(/'(.+?)'/g)];
  // In GitHub's filters, `[]` and `+` mean the same as in a regular expression.
  const patterns = filters.map(([, filter = '']) => filter.replaceAll('.', '\\.').replaceAll('*', '[^/]*'));
  const starts = new RegExp(`^(?:${patterns.join('|')})$`);
  const versions = ['v0.7.0', 'v10.20.30', 'v0.7.0-rc.1'];
  expect([...versions, 'v0', 'v0.7', 'v0.7.x', 'v1-beta'].filter((tag) => starts.test(tag))).toEqual(versions);
});
