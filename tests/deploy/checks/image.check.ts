import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { createNetwork } from '../network.ts';
import { childOf, imageSettings, PATIENTLY, ROOT, run, start } from '../support.ts';
import { need, PACKED, unpackDebian } from './prepare.ts';

function versionsIn(lockFile: string): string[] {
  const { packages } = JSON.parse(readFileSync(lockFile, 'utf8')) as { packages: Record<string, { version: string }> };
  return Object.entries(packages).map(([path, { version }]) => `${path.split('node_modules/').at(-1)}@${version}`);
}

it('pack.sh takes the versions of the lock file, and no native code', () => {
  const locked = versionsIn(join(ROOT, 'package-lock.json'));
  const installed = versionsIn(join(PACKED, 'node_modules/.package-lock.json'));
  expect(installed).toContainEqual(expect.stringMatching(/^pino@/));
  expect(installed.filter((one) => !locked.includes(one))).toEqual([]);
  expect(readdirSync(PACKED, { recursive: true }).filter((path) => String(path).endsWith('.node'))).toEqual([]);
});

it('the image builds without a network, and serves as its user on a read-only root', async () => {
  need('buildah', 'bwrap');
  await using cleanup = new Cleanup();
  const folder = await temporaryDirectory(cleanup);
  const { enter } = await createNetwork(cleanup);
  const storage = ['--storage-driver=vfs', `--root=${folder}/storage`, `--runroot=${folder}/run`];
  const buildah = (...words: string[]) => run([...enter, 'buildah', ...storage, ...words]);
  // Build a substitute for the base image node:26-slim: Debian with Node.js in /usr/local.
  await unpackDebian(join(folder, 'base'));
  const base = await buildah('from', 'scratch');
  await buildah('add', base, join(folder, 'base'), '/');
  await buildah('commit', '--rm', base, 'localhost/base');
  await buildah('build', '--pull-never', '--build-arg=BASE=localhost/base', '--tag=zkl', join(ROOT, 'deploy/image'));

  type Inspected = { OCIv1: { config: { Env: string[]; Entrypoint: string[]; User: string } } };
  const { Env, Entrypoint, User } = (JSON.parse(await buildah('inspect', '--type=image', 'zkl')) as Inspected).OCIv1
    .config;
  // The fast tests parse the Dockerfile themselves, so check that they get the real settings.
  const env = Object.fromEntries(Env.map((line) => line.split(/=(.*)/, 2) as [string, string]));
  expect({ env, entrypoint: Entrypoint, user: User }).toEqual(imageSettings());

  const files = await buildah('mount', await buildah('from', '--pull-never', 'localhost/zkl'));
  writeFileSync(join(files, 'etc/hosts'), '127.0.0.1 localhost\n');
  const [user, group] = User.split(':');
  const within = [
    ...[...enter, 'bwrap', '--unshare-pid', '--as-pid-1', '--ro-bind', files, '/', '--bind', `${files}/data`, '/data'],
    ...['--proc', '/proc', '--dev', '/dev', '--chdir', '/', '/usr/bin/env', '-i', ...Env],
    ...['setpriv', `--reuid=${user}`, `--regid=${group}`, '--clear-groups', '--inh-caps=-all', '--pdeathsig=KILL'],
  ];
  const withoutPolicy = start([...within, ...Entrypoint]);
  cleanup.add(() => withoutPolicy.child.kill('SIGKILL'));
  expect(await withoutPolicy.ended).toBe(2);
  for (const command of [
    ['create', '/kept'],
    ['ls', '/'],
  ]) {
    const server = start([...within, ...Entrypoint, '--require-policy=false']);
    cleanup.add(() => server.child.kill('SIGKILL'));
    await expect.poll(server.log, PATIENTLY).toContain('"event":"serving"');
    expect(await run([...within, 'zkl', ...command])).toContain('kept');
    process.kill(childOf(server)!, 'SIGTERM');
    expect(await server.ended).toBe(0);
  }
  expect(await run(['stat', '--format=%u:%g', `${files}/data/zkl`])).toBe(User);
});
