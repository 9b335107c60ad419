// Tests backups that other tools have copied or piped. These tests start no server.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chown, mkdir, rm, writeFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import type { RestoreReport } from '@zkl/server';
import { verifyBackup } from '@zkl/server/backup';
import { expect, it } from 'vitest';
import { recorded } from '../../packages/server/src/testing/test-backup-frames.ts';
import { startZkl, zkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { NODE_ARGS } from '../support/server-process.ts';
import { Site } from './support.ts';

const BACKUP = recorded('zklb');

/** Runs Node.js with `input` on its standard input, which Node.js makes a socket. */
async function fed(input: Buffer, args: readonly string[]): Promise<{ code: number | null; output: string }> {
  const child = spawn(process.execPath, args);
  child.stdin.on('error', () => undefined).end(input);
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return { code: child.exitCode, output: stdout + stderr };
}

it('`backup verify` and `restore` read a backup from a standard input that is a socket', async () => {
  await using cleanup = new Cleanup();
  const site = await Site.of(cleanup, 1);
  const verified = await fed(BACKUP, startZkl.commandLine(['backup', 'verify', '-']).args);
  expect(verified).toEqual({ code: 0, output: expect.stringContaining('/dev/stdin is intact') as string });
  const restore = [
    ...NODE_ARGS,
    'restore',
    '-',
    '--copy',
    '--data-dir',
    site.path(1),
    '--members',
    `1=${site.members[1]}`,
  ];
  const cut = await fed(BACKUP.subarray(0, -1), restore);
  expect(cut).toEqual({ code: 4, output: expect.stringContaining('the file is truncated') as string });
  expect(await fed(BACKUP, restore)).toEqual({ code: 0, output: expect.stringContaining('Restored') as string });
});

it('the shell refuses to read a backup from its own standard input', async () => {
  await using cleanup = new Cleanup();
  const { members } = await Site.of(cleanup, 1);
  const { stdout, stderr } = await zkl(['--endpoints', members[1]!], { stdin: 'backup verify -\n' });
  expect(stdout + stderr).toContain('the shell reads its commands there');
});

/** A directory with one intact backup, and a function that names a backup of another day in it. */
async function directoryOfBackups(site: Site): Promise<(day: number, prefix?: string) => string> {
  const pathOf = (day: number, prefix = 'zkl-a-0000aaaa'): string =>
    site.path(`backups/${prefix}-202603${day}T020000Z-0000000100000006.zklb`);
  await mkdir(site.path('backups'));
  await writeFile(pathOf(15), BACKUP);
  return pathOf;
}

it('`verify` and `restore` ignore the ._ files of macOS in a directory of backups', async () => {
  await using cleanup = new Cleanup();
  const site = await Site.of(cleanup, 1);
  const pathOf = await directoryOfBackups(site);
  await writeFile(pathOf(15, '._zkl-a-0000aaaa'), 'Mac OS X');
  expect(await verifyBackup(site.path('backups'))).toMatchObject([{ path: pathOf(15) }]);
  expect((await site.restore(1, site.path('backups'), { copy: true })).source.path).toBe(pathOf(15));
});

it('`restore` skips an unreadable backup only if its name shows that it is older', async () => {
  await using cleanup = new Cleanup();
  const site = await Site.of(cleanup, 1);
  const pathOf = await directoryOfBackups(site);
  const restore = (): Promise<RestoreReport> => site.restore(1, site.path('backups'), { copy: true });
  await writeFile(pathOf(14), '');
  const { source, warnings } = await restore();
  expect(source.path).toBe(pathOf(15));
  expect(warnings).toContainEqual(expect.stringContaining(`skipped: ${pathOf(14)}`));
  for (const file of [pathOf(16), pathOf(14, 'zkl-a-00000000'), site.path('backups/orders.zklb')]) {
    await writeFile(file, '');
    await expect(restore()).rejects.toThrow(`${file} is not a zkl backup: it is empty. It may be the newest`);
    await rm(file);
  }
});

it("`restore` warns if root restores into or below another user's directory", async ({ skip }) => {
  skip(process.getuid?.() !== 0, 'only root can make files of two users');
  await using cleanup = new Cleanup();
  const site = await Site.of(cleanup, 1);
  const file = (await directoryOfBackups(site))(15);
  const adviceFor = async (dataFolder: string): Promise<string[]> => {
    const { warnings } = await site.restore(1, file, { copy: true, dataFolder });
    return warnings.flatMap((warning) => /chown.*/.exec(warning) ?? []);
  };
  const volume = site.path('volume');
  await mkdir(volume);
  await chown(volume, 4321, 4321);
  expect(await adviceFor(volume)).toEqual([`chown -R 4321 ${volume}`]);
  expect(await adviceFor(`${volume}/new`)).toEqual([`chown -R 4321 ${volume}/new`]);
  expect(await adviceFor(site.path('own'))).toEqual([]);
});
