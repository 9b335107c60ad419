import { spawnSync } from 'node:child_process';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { openDataFolder } from '@zkl/log-store';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { expectRollingUpgrade } from './expect-rolling-upgrade.js';
import { LastRelease } from './programs.js';
import { isInHistory, LAST_RELEASE } from './release-source.js';

describe.skipIf(!isInHistory(LAST_RELEASE.commit))(`three servers of release ${LAST_RELEASE.name}`, () => {
  let last: LastRelease;

  beforeAll(async () => {
    last = await LastRelease.build();
  });
  afterAll(() => last.remove());

  it('become this one, go back, and become it again, and no client notices', () =>
    expectRollingUpgrade(last, { createClient, Lock }));

  it('do not start with a folder that they would misread, and say why', async () => {
    await using cleanup = new Cleanup();
    const folder = await temporaryDirectory(cleanup);
    const store = await openDataFolder(folder, { clusterId: 'zkl', serverId: 1 });
    await store.open();
    await store.raiseFormat(2);
    await store.close();
    const args = [last.server.file, '--data-folder', folder, '--port', '0', '--log-format', 'json'];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
    expect(stdout + stderr).toContain('format 2, and this version reads format 1');
    expect(status).toBe(2);
  });
});
