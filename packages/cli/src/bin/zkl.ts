#!/usr/bin/env node
import { main } from '../main.js';

// EPIPE means that the reader closed the pipe (`zkl ls / | head`), which is not an error. EIO means
// that the terminal was closed: the command keeps running, and its output is discarded.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(0);
    if (error.code !== 'EIO') throw error;
  });
}

const { stdin, stdout, stderr, env } = process;
// Calling process.exit() instead could cut off output that has not been flushed yet.
process.exitCode = await main(process.argv.slice(2), { stdin, stdout, stderr, variables: env });
