/** Runs the steps of a restore that the Helm chart uses, each in its own process. */
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { freePorts } from '../support/ports.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import { newAuthority, type Files } from '../tls/support.ts';
import { contentsOf, Site } from './support.ts';

const SECRET = 'the-peer-secret-of-this-test';

function flagsOf(site: Site, id: number): string[] {
  const members = Object.entries(site.members).map((member) => member.join('='));
  return ['--server-id', `${id}`, '--members', members.join(), '--data-dir', site.path(id)];
}

describe('set-aside', () => {
  it('refuses while any server runs, moves the data once, and never moves newer data', async () => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 3);
    const setAside = (name: string) => endOf(zklServer(cleanup, 'set-aside', name, ...flagsOf(site, 3)));
    const directory = site.path(3);
    expect(await setAside('a')).toMatchObject({ code: 0, stdout: `${directory} has no data\n` });
    await site.serve([1, 2, 3]);
    await site.create('/old');
    const backup = await site.backup();
    expect(await setAside('a')).toMatchObject({ code: 2, stderr: expect.stringContaining('is in use') as string });
    await site.stop([3]);
    const before = await contentsOf(directory);
    expect(await setAside('a')).toMatchObject({ code: 2, stderr: expect.stringContaining('is still') as string });
    await site.stop();
    expect((await setAside('../a')).code).toBe(2);

    expect(await setAside('a')).toMatchObject({ code: 0, stdout: `Moved ${directory} to ${directory}.before-a\n` });
    expect(await contentsOf(`${directory}.before-a`)).toEqual(before);
    expect(await setAside('a')).toMatchObject({ code: 0, stdout: `${directory} has no data\n` });

    await site.restore(3, backup);
    const restored = await contentsOf(directory);
    expect(await setAside('a')).toMatchObject({ code: 2, stderr: expect.stringContaining('a new name') as string });
    expect(await contentsOf(directory)).toEqual(restored);
  });

  it('leaves the epoch for later restores, and data that can be restored', async () => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await site.serve([1]);
    const backup = await site.backup();
    await site.stop([1]);
    await site.restore(1, backup, { afterEpoch: 5_000_000 });
    await site.serve([1]);
    const token = await site.create('/newer');
    await site.stop([1]);
    expect((await endOf(zklServer(cleanup, 'set-aside', 'a', ...flagsOf(site, 1)))).code).toBe(0);
    await writeFile(`${site.path(1)}.before-damaged`, '');

    expect((await site.restore(1, backup)).epoch).toBeGreaterThan(Number(token >> 32n));
    await site.restore(1, `${site.path(1)}.before-a`);
    await site.serve([1]);
    expect(await site.list()).toContain('/newer');
  });
});

describe('restore --via serve-backups', () => {
  async function serveBackups(cleanup: Cleanup) {
    const site = await Site.of(cleanup, 1);
    await site.serve([1]);
    await mkdir(site.path('backups'));
    await site.create('/first');
    await site.backup('backups/first.zklb');
    await site.create('/second');
    // The state must not fit into one chunk.
    await using client = site.client();
    for (const name of ['/a', '/b', '/c']) await client.create(name, randomBytes(500_000));
    await client.close();
    const linked = await site.backup('elsewhere.zklb');
    await symlink(linked, site.path('backups/second.zklb'));
    await site.stop([1]);

    const authority = await newAuthority(cleanup);
    const files = await authority.server();
    const secure = async ({ caFile, certFile, keyFile }: Files, secret = SECRET) => {
      const secretFile = join(await temporaryDirectory(cleanup), 'secret');
      await writeFile(secretFile, secret);
      const tls = ['--tls-ca-file', caFile, '--tls-cert-file', certFile, '--tls-key-file', keyFile];
      return [...flagsOf(site, 1), '--tls-mode', 'required', ...tls, '--peer-secret-file', secretFile];
    };
    const [port] = await freePorts(1);
    const flags = await secure(files);
    const source = zklServer(cleanup, 'serve-backups', site.path('backups'), ...flags, '--port', `${port}`);
    await until('the source', () => source.stdout.includes('Serving') || source.stderr || undefined);
    expect(source.stderr).toBe('');
    const restore = (path: string, own = flags) =>
      endOf(zklServer(cleanup, 'restore', path, `--via=127.0.0.1:${port}`, '--no-wait', '--json', ...own));
    return { site, source, files, flags, secure, restore, linked };
  }

  it('gives the same result as a local restore, also from a linked file', async () => {
    await using cleanup = new Cleanup();
    const { site, source, restore } = await serveBackups(cleanup);
    const local = await site.restore(1, site.path('backups'));
    const { code, stdout, stderr } = await restore(site.path('backups'));
    expect(code, stderr).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({
      source: { path: site.path('backups/second.zklb'), timeMs: local.source.timeMs },
      parentHistory: local.parentHistory,
      znodes: local.znodes,
    });
    await site.serve([1]);
    expect(await site.list()).toEqual(expect.arrayContaining(['/first', '/second']));
    await site.stop([1]);

    expect((await restore(site.path('backups/first.zklb'))).code).toBe(0);
    await site.serve([1]);
    expect(await site.list()).not.toContain('/second');
    source.child.kill('SIGTERM');
    expect(await source.ended).toBe(0);
  });

  it('changes nothing for a wrong secret, CA, path or time, or a damaged backup', async () => {
    await using cleanup = new Cleanup();
    const { site, files, flags, secure, restore, linked } = await serveBackups(cleanup);
    const backups = site.path('backups');
    const before = await contentsOf(site.path(1));
    const expectRefusal = async (code: number, reason: string, path: string, own = flags) => {
      const result = await restore(path, own);
      expect(result.stderr).toContain(reason);
      expect(result.stderr).toContain('Nothing was restored');
      expect(result.code).toBe(code);
    };
    await expectRefusal(2, 'another peer secret', backups, await secure(files, `not-${SECRET}`));
    await expectRefusal(2, 'certificate', backups, await secure(await (await newAuthority(cleanup)).server()));
    await expectRefusal(2, 'is not in', linked);
    await expectRefusal(2, 'cannot restore an earlier', `${backups}/second.zklb`, [...flags, '--until', '0x100000001']);
    await writeFile(linked, (await readFile(linked)).subarray(0, -1));
    await expectRefusal(4, 'truncated', backups);
    expect(await contentsOf(site.path(1))).toEqual(before);
  });
});
