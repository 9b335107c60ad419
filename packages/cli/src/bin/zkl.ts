#!/usr/bin/env node
import { nudgeThreadPool } from '@zkl/server/internal/command-line';
import { hasAbandonedWork } from '../local-cluster/wait-until.ts';
import { COMPLETE_COMMAND } from '../completion/shell-scripts.ts';
import { dieIfFileCallPending } from '../framework/exit-if-hung.ts';
import { PROGRAM_SIGNALS } from '../framework/program-signals.ts';
import { main } from '../main.ts';
import { EXIT_INTERRUPTED, EXIT_OK } from '../output/explain-error.ts';

/** How long the process waits for a file call that a failed command has abandoned. */
const ABANDONED_CALL_MS = 2_000;

// EPIPE on standard output means that the reader has seen enough (`zkl ls / | head`), so exit. The
// exit code is 0, unless the work in progress has set another. After EPIPE on standard error, or
// EIO from a closed terminal, the command keeps running and that output is discarded.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE' && stream === process.stdout) process.exit();
    if (stream === process.stdout && ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(error.code ?? '')) {
      console.error(`zkl: the output is incomplete, because it cannot be written: ${error.message}`);
      process.exit(process.exitCode ?? 1);
    }
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  });
}

// Without a listener, SIGUSR1 opens the debugger of Node.js, and the others end the process.
for (const name of PROGRAM_SIGNALS) process.on(name, () => undefined);
nudgeThreadPool();
const { stdin, stdout, stderr, env } = process;
// Calling process.exit() instead could cut off output that has not been flushed yet.
process.exitCode = await main(process.argv.slice(2), { stdin, stdout, stderr, variables: env });

// SIGKILL replaces the exit code, so it is not for a call that is only slow, such as a pipe's read.
if (process.exitCode === EXIT_INTERRUPTED || (process.exitCode !== EXIT_OK && hasAbandonedWork())) {
  const signal = process.exitCode === EXIT_INTERRUPTED ? 'SIGINT' : 'SIGKILL';
  const isFlushed = (): boolean => stdout.writableLength + stderr.writableLength === 0;
  setInterval(() => isFlushed() && dieIfFileCallPending(signal), ABANDONED_CALL_MS).unref();
}

// The user's shell is blocked until completion exits. A DNS lookup or a read of a file that hangs
// cannot be cancelled, and process.exit() would wait for it too.
if (process.argv[2] === COMPLETE_COMMAND)
  stdout.write('', () => setTimeout(() => process.kill(process.pid, 'SIGKILL'), 200).unref());
