// Backups that reach a restore through other tools. These tests start no server.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { recorded } from '../../packages/server/src/backup/test-frames.js';
import { startZkl, zkl } from '../cli/run-zkl.js';
import { Cleanup } from '../support/cleanup.js';
import { NODE_ARGS } from '../support/server-process.js';
import { Site } from './support.js';

const BACKUP = recorded('zklb');

/** Runs Node.js with `input` on its standard input, which Node.js makes a socket. */
async function fed(input: Buffer, args: readonly string[]): Promise<{ code: number | null; output: string }> {
  const child = spawn(process.execPath, args);
  child.stdin.on('error', () => undefined).end(input);
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return { code: child.exitCode, output: stdout + stderr };
}

it('verifies and restores a backup from a standard input that is a socket', async () => {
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

it("does not read a backup from the input of zkl's shell", async () => {
  await using cleanup = new Cleanup();
  const { members } = await Site.of(cleanup, 1);
  const { stdout, stderr } = await zkl(['--endpoints', members[1]!], { stdin: 'backup verify -\n' });
  expect(stdout + stderr).toContain('the shell reads its commands there');
});
