import { spawnSync } from 'node:child_process';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { nodeDisk, openDataFolder } from '@zkl/log-store';
import { expect } from 'vitest';
import { writeFormat } from '../../packages/log-store/src/directory/identity.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import type { JobSdk } from './deployed-job.ts';
import { thisRelease, type BuiltRelease } from './programs.ts';
import { changeReleases } from './trial.ts';

/** For the clients of each release. */
const WRITES_PER_SECOND = 250;

/**
 * Upgrades three servers, downgrades and upgrades them again, under the load of clients of both
 * releases. No call may fail.
 */
export async function expectRollingUpgrade(last: BuiltRelease): Promise<void> {
  const current = thisRelease(process.env['ZKL_SERVER_PROGRAM'] as string);
  const releases = [last.server, current, last.server, current];
  const cliProgram = process.env['CLI_PROGRAM_UNDER_TEST'] as string;
  const jobSdk = last.sdk as unknown as JobSdk;
  const sdks = { sdk: last.sdk, otherSdk: { createClient, Lock }, jobSdk };
  const report = await changeReleases({ releases, cliProgram, ...sdks, rate: WRITES_PER_SECOND });
  expect(report.faults).toEqual([]);
  expect(report.writes).toBeGreaterThan(WRITES_PER_SECOND);
  expect(report.equalStates).toBe(true);
  expect(report.histories).toHaveLength(3);
  expect(new Set(report.histories).size).toBe(1);
  expect(report.changes.map(({ exitCode }) => exitCode)).toEqual(Array(9).fill(0));
}

/** Runs the server of an earlier release on an empty data directory of the given format. */
export async function startOnFormat(
  release: BuiltRelease,
  format: number,
): Promise<{ status: number | null; output: string }> {
  await using cleanup = new Cleanup();
  const directory = await temporaryDirectory(cleanup);
  const store = await openDataFolder(directory, { clusterId: 'zkl', serverId: 1 });
  await store.open();
  await store.close();
  // The store itself refuses a format that is later than this release's.
  await writeFormat(nodeDisk(), directory, format);
  const args = [release.server.file, '--data-folder', directory, '--port', '0', '--log-format', 'json'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  return { status, output: stdout + stderr };
}
