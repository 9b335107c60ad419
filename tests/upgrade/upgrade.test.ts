import { spawnSync } from 'node:child_process';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { openDataFolder } from '@zkl/log-store';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import type { Sdk } from './clients.js';
import type { ServerProgram } from './mixed-cluster.js';
import { LastRelease, thisRelease } from './programs.js';
import { isInHistory, LAST_RELEASE } from './release-source.js';
import { changeReleases } from './trial.js';

const RATE = 500;
/** Nine servers start one after the other, each as fast as the machine lets it. */
const TIMEOUT_MS = 600_000;
const hasLast = isInHistory(LAST_RELEASE.commit);
const without = hasLast ? '' : `: left out, for git does not have its commit (a shallow clone?)`;

describe.skipIf(!hasLast)(`three servers of release ${LAST_RELEASE.name}${without}`, () => {
  let last: LastRelease;
  let now: ServerProgram;

  beforeAll(async () => {
    last = await LastRelease.build();
    now = thisRelease(process.env['ZKL_SERVER_PROGRAM'] as string);
  });
  afterAll(() => last.remove());

  async function change(sdk: Sdk): Promise<void> {
    const report = await changeReleases({ releases: [last.server, now, last.server, now], sdk, rate: RATE });
    expect(report.faults).toEqual([]);
    expect(report.writes).toBeGreaterThan(RATE);
    expect(report.equalStates).toBe(true);
    expect(report.histories).toHaveLength(2);
    expect(new Set(report.histories).size).toBe(1);
    expect(report.changes.map(({ exitCode }) => exitCode)).toEqual(Array(9).fill(0));
  }

  it(
    'become this one, go back, and become it again, and no client notices',
    () => change({ createClient, Lock }),
    TIMEOUT_MS,
  );

  it('do so for clients of their own release too', () => change(last.sdk), TIMEOUT_MS);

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
