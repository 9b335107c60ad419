#!/usr/bin/env node
import { COMPLETE_COMMAND } from '../completion/scripts.js';
import { main } from '../main.js';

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

const { stdin, stdout, stderr, env } = process;
// Calling process.exit() instead could cut off output that has not been flushed yet.
process.exitCode = await main(process.argv.slice(2), { stdin, stdout, stderr, variables: env });

// The user's shell is blocked until completion exits. A DNS lookup or a read of a file that hangs
// cannot be cancelled, and process.exit() would wait for it too.
if (process.argv[2] === COMPLETE_COMMAND)
  stdout.write('', () => setTimeout(() => process.kill(process.pid, 'SIGKILL'), 200).unref());
