import { fstatSync } from 'node:fs';

/** Cron closes its pipe at once, and `ssh -n` after a round trip. */
const CLOSE_MS = 1_000;
const POLLIN = 0x01;
const POLLHUP = 0x10;

/**
 * Whether the pipe on standard input is empty and has no writer left. The streams of Node.js can
 * only find that out by reading, so this calls poll(2). False if the runtime has no `node:ffi`.
 */
export function isInputPipeDrained(): boolean {
  // oxlint-disable-next-line typescript/unbound-method
  const { emitWarning } = process;
  // Cron would mail the ExperimentalWarning after each run.
  process.emitWarning = () => undefined;
  try {
    const signatures = { poll: { arguments: ['pointer', 'u32', 'i32'], return: 'i32' } } as const;
    // A `struct pollfd`: the descriptor in two halves, the requested events, and those that occur.
    const request = new Int16Array([0, 0, POLLIN, 0]);
    process.getBuiltinModule('node:ffi').dlopen(null, signatures).functions.poll(request, 1, CLOSE_MS);
    // macOS also calls the end of a pipe readable, but reports its unread bytes as its size.
    if (process.platform === 'darwin') return (request[3]! & POLLHUP) !== 0 && fstatSync(0).size === 0;
    return request[3] === POLLHUP;
  } catch {
    return false;
  } finally {
    process.emitWarning = emitWarning;
  }
}
