// Tests restores that are refused or interrupted.
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Lock } from '@zkl/client-sdk';
import { describe, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { endOf, NODE_ARGS, ServerProcess } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import { newAuthority } from '../tls/support.ts';
import { contentsOf, Site } from './support.ts';

/** A stopped server with `/saved` and `/later`, and a backup between the two. */
async function stoppedServer(cleanup: Cleanup) {
  const site = await Site.of(cleanup, 1);
  await site.serve([1]);
  await site.create('/saved');
  const file = await site.backup();
  await site.create('/later');
  await site.kill();
  const environment = { ZKL_DATA_FOLDER: site.path(1), ZKL_MEMBERS: `1=${site.members[1]}` };
  const restore = (...args: string[]): ServerProcess =>
    new ServerProcess(cleanup, [process.execPath, ...NODE_ARGS, 'restore', ...args], environment);
  return { site, file, restore, before: await contentsOf(site.path(1)) };
}

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 1 << (at % 8);
  return copy;
}

describe.concurrent('a restore', () => {
  it("a restore into another server's data directory is refused, and changes nothing", async ({ expect }) => {
    await using cleanup = new Cleanup();
    const { site, file, restore, before } = await stoppedServer(cleanup);
    const { code, stderr } = await endOf(restore(file, '--server-id', '2', '--members', `2=${site.members[1]}`));
    expect(code).toBe(2);
    expect(stderr).toMatch(/belongs to server 1, but this is server 2.*\n.*no data was changed/);
    for (const [more, message] of [
      [{ clusterId: 'other', copy: true }, 'belongs to cluster "zkl"'],
      [{ dataFolder: site.path('') }, 'files that do not belong to a zkl server'],
      [{ from: site.path('missing') }, 'no such file'],
      [{ afterEpoch: 0x7_0000_0012 }, 'use --after-token'],
      [{ afterToken: '65540' }, 'too small'],
      [{ limits: { valueBytesMax: 1_024, historyBytesMax: 1_048_576 } }, 'configure its servers with limits.'],
    ] as const) {
      const refusal = { exitCode: 2, message: expect.stringContaining(message) as string };
      await expect(site.restore(1, file, more)).rejects.toMatchObject(refusal);
    }
    expect(await contentsOf(site.path(1))).toEqual(before);
  });

  it('a restore detects a flipped bit anywhere in a backup, and names its offset', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const { site, file, before } = await stoppedServer(cleanup);
    const bytes = await readFile(file);
    for (let at = 0; at < bytes.length; at += 7) {
      await writeFile(file, flipped(bytes, at));
      const refusal = { exitCode: 4, message: expect.stringMatching(/backup\.zklb.*byte/) as string };
      await expect(site.restore(1, file), `byte ${at}`).rejects.toMatchObject(refusal);
    }
    expect(await contentsOf(site.path(1))).toEqual(before);
  });

  it('a restore uses the readable part of a damaged data directory only with --until', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const { site } = await stoppedServer(cleanup);
    const segment = join(
      site.path(1),
      (await readdir(site.path(1))).sort().find((name) => name.startsWith('log-'))!,
    );
    const bytes = await readFile(segment);
    await writeFile(segment, flipped(bytes, bytes.indexOf('/later')));
    const refusal = await site.restore(1, site.path(1)).catch((error: unknown) => error);
    expect(refusal).toMatchObject({ exitCode: 4 });
    await site.restore(1, site.path(1), { until: /add --until (\w+)/.exec(String(refusal))?.[1] });
    await site.serve([1]);
    expect(await site.list()).toEqual(['/saved']);
  });

  it('a restore is refused while a member serves, which it checks with TLS and the peer secret', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const files = await (await newAuthority(cleanup)).server();
    const tls = { ...files, mode: 'required', peers: 'required', clientCertificates: 'required' } as const;
    const site = await Site.of(cleanup, 3, { tls, peerSecret: 'a secret of the cluster' });
    await site.serve([1, 2, 3]);
    await site.kill([1]);
    await site.untilConverged([2, 3]);
    const own = site.path(1);
    await expect(site.restore(1, own)).rejects.toThrow(/server 2 at .* cluster UUID .*\nserver 3 at .* cluster UUID/);
    await expect(site.restore(1, own, { peerSecret: 'another secret, by mistake' })).rejects.toThrow(
      'seems to be running',
    );
    await expect(site.restore(1, own, { tls: {} })).rejects.toThrow('seems to be running');
    await expect(site.restore(2, own)).rejects.toMatchObject({ code: 'DATA_FOLDER_IN_USE' });
    await expect(site.restore(1, site.path(2))).rejects.toMatchObject({ code: 'DATA_FOLDER_IN_USE' });
  });

  it('a restore that is killed while it waits keeps the server from starting, and can be repeated', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const { site, file, restore } = await stoppedServer(cleanup);
    await site.wipe([1]);
    await expect(site.start(1, { initialClusterState: 'existing' })).rejects.toThrow('there is no other member');
    await site.wipe([1]);
    const killed = restore(file, '--after-epoch=0');
    await until('the wait', () => killed.stderr.includes('Waiting'));
    await expect(site.start(1)).rejects.toMatchObject({ code: 'DATA_FOLDER_IN_USE' });
    killed.child.kill('SIGKILL');
    await killed.ended;
    await expect(site.start(1)).rejects.toThrow('was interrupted: run that restore again');
    const { stdout } = await endOf(restore(file, '--no-wait', '--json', '--after-epoch', '140000'));
    const report = JSON.parse(stdout) as { epoch: number };
    expect(report).toMatchObject({ znodes: 2, warnings: [] });
    expect(Math.floor(report.epoch / 65_536)).toBe(4);
    await site.serve([1]);
    expect(await site.list()).toEqual(['/saved']);
  });

  it('the first fencing token after a restore is above --after-token', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const { site, file, restore } = await stoppedServer(cleanup);
    const nextToken = async (): Promise<bigint> => {
      await site.serve([1]);
      await using client = site.client();
      await using holding = await new Lock(await client.session(), '/lock').acquire();
      return holding.token;
    };
    await site.restore(1, file, { afterEpoch: 1_000_000 });
    const token = await nextToken();
    await site.kill();
    // Nothing that the next restore reads records the first.
    await site.wipe([1]);
    const refused = await endOf(restore(file, '--no-wait', '--after-token', token.toString().slice(0, 9)));
    expect([refused.code, await readdir(site.path(1)).catch(() => [])]).toEqual([2, []]);
    expect(await endOf(restore(file, '--no-wait', '--after-token', String(token)))).toMatchObject({ code: 0 });
    expect(await nextToken()).toBeGreaterThan(token);
  });

  it('an in-place restore loses nothing if it is aborted, or interrupted while it moves files', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const { site, before } = await stoppedServer(cleanup);
    const giveUp = new AbortController();
    const onProgress = (step: string): void => void (step.startsWith('Waiting') && giveUp.abort(new Error('enough')));
    const request = { wait: true, signal: giveUp.signal, onProgress };
    await expect(site.restore(1, site.path(1), request)).rejects.toThrow('enough');
    expect(await contentsOf(site.path(1))).toEqual(before);

    await mkdir(site.path('1/before-restore-1'));
    await writeFile(site.path('1/restore-step'), 'out before-restore-1\n');
    for (const name of Object.keys(before))
      await rename(site.path(`1/${name}`), site.path(`1/before-restore-1/${name}`));
    await expect(site.start(1)).rejects.toThrow('was interrupted');
    await site.restore(1, site.path(1));
    await site.serve([1]);
    expect(await site.list()).toEqual(['/later', '/saved']);
  });

  it('a restore that was killed at its last step is not undone once the server has run', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const { site, file } = await stoppedServer(cleanup);
    await site.restore(1, file);
    await writeFile(site.path('1/restore-step'), 'in before-restore-1\n');
    await site.serve([1]);
    await site.create('/since');
    await site.kill();
    await rm(site.path('1/meta'));
    await site.restore(1, site.path(1));
    await site.serve([1]);
    expect(await site.list()).toEqual(['/saved', '/since']);
  });
});
