// @module-tag posix
/** A read of a named pipe without data stands for a file call on a disk that hangs. */
import { execFileSync } from 'node:child_process';
import { constants } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { eventually, until } from '../support/until.ts';
import { startZkl, type RunningZkl } from './run-zkl.ts';

async function writerOf(cleanup: Cleanup, pipe: string): Promise<FileHandle> {
  // This fails until the pipe has a reader.
  const openForWriting = (): Promise<FileHandle | undefined> =>
    open(pipe, constants.O_WRONLY | constants.O_NONBLOCK).catch(() => undefined);
  return cleanup.use(await until('a reader', openForWriting));
}

/** Starts a command that waits for the cluster's lock, and resolves once its read of it hangs. */
async function startHanging(cleanup: Cleanup): Promise<RunningZkl> {
  const directory = await temporaryDirectory(cleanup);
  const lock = join(directory, 'cluster.lock');
  execFileSync('mkfifo', [lock]);
  const command = cleanup.use(startZkl(['cluster', 'start', '--size', '1', '--data-dir', directory]));
  await writerOf(cleanup, lock);
  return command;
}

it('a wait ends at its deadline, and so does the process, while a file call hangs', async () => {
  await using cleanup = new Cleanup();
  const command = await startHanging(cleanup);
  expect(await eventually('the end of zkl', command.ended)).not.toBe(0);
  expect(command.stderr()).toContain('a file call or a request does not return');
});

it('a second Ctrl-C ends the process while a file call hangs', async () => {
  await using cleanup = new Cleanup();
  const command = await startHanging(cleanup);
  // Two different signals cannot be merged into one.
  command.kill('SIGTERM');
  command.kill('SIGINT');
  expect(await eventually('the end of zkl', command.ended)).not.toBe(0);
  expect(command.stderr()).not.toContain('timed out');
});

it('a failed command keeps its exit code while it reads a pipe that is only slow', async () => {
  await using cleanup = new Cleanup();
  const pipe = join(await temporaryDirectory(cleanup), 'export');
  execFileSync('mkfifo', [pipe]);
  const { baseUrl } = await startServer(cleanup);
  const command = cleanup.use(startZkl(['import', '/a', '--from-file', pipe, '--endpoints', baseUrl]));
  const writer = await writerOf(cleanup, pipe);
  await writer.write('this is not an export\n');
  await until('the refusal', () => command.stderr().includes('INVALID_INPUT'));
  // The slow writer: it outlasts the 2 s for which the process waits for an abandoned call.
  await Promise.race([command.ended, setTimeout(4_000)]);
  await writer.close();
  expect(await eventually('the end of zkl', command.ended)).toBe(2);
});
