/**
 * Finds out whether data was piped or redirected to a program that does not read it. Standard input
 * is often only inherited, from a `while read` loop, cron, ssh or a CI runner. So nothing here
 * blocks, or takes input that another process could still read.
 */
import { fstatSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';
import { Socket } from 'node:net';

/** A parent with more open files is assumed to share its standard input. */
const PARENT_FILES_MAX = 1_024;
/** Opening such a path leaves the offset of a redirected file at 0, although the file is read. */
const INPUT_PATH = /\/dev\/stdin|\/fd\/0/;

/**
 * - `data`: standard input was set up for this process, and has data or a writer in a pipeline.
 * - `unknown`: it is a pipe or a file that cannot be examined, or that may be meant for another
 *   process.
 * - `none`: it is a terminal, it is empty, or another process is reading it.
 */
export type UnreadInput = 'data' | 'unknown' | 'none';

/**
 * Examines standard input. It may take one byte of a pipe that no other process can read, so call
 * it only when this process will read no more.
 *
 * @param words - The arguments and file names of the command.
 */
export function unreadInput(words: readonly string[]): UnreadInput {
  if (words.some((word) => INPUT_PATH.test(word))) return 'none';
  try {
    const stats = fstatSync(0);
    if (stats.isFile()) return stats.size > 0 && isAtStart() ? 'data' : 'none';
    if (stats.isCharacterDevice() || stats.isDirectory()) return 'none';
    return isOwnPipe() ? readOneByte(stats.isFIFO()) : 'unknown';
  } catch {
    // Only Linux has these files in /proc, and it hides those of other users.
    return 'unknown';
  }
}

/** A loop has read its first line before it starts a command. */
function isAtStart(): boolean {
  return /^pos:\s*0$/m.test(readFileSync('/proc/self/fdinfo/0', 'utf8'));
}

/** Whether the parent has created the pipe or socket for this process, and has kept no copy. */
function isOwnPipe(): boolean {
  const { ppid } = process;
  const pipe = readlinkSync('/proc/self/fd/0');
  // Any process can open a named pipe. An orphan's new parent says nothing about its input.
  if (!/^(?:pipe|socket):/.test(pipe) || ppid <= 1 || sessionOf('self') !== sessionOf(ppid)) return false;
  const files = readdirSync(`/proc/${ppid}/fd`);
  return files.length <= PARENT_FILES_MAX && files.every((fd) => targetOf(`/proc/${ppid}/fd/${fd}`) !== pipe);
}

function sessionOf(pid: number | 'self'): string | undefined {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return stat.slice(stat.lastIndexOf(')')).split(' ')[4];
}

/** Undefined if the file has been closed meanwhile. */
function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Node.js cannot peek. */
function readOneByte(isPipe: boolean): UnreadInput {
  // Creating this stream makes the descriptor non-blocking.
  if (!(process.stdin instanceof Socket)) return 'unknown';
  try {
    return readSync(0, Buffer.alloc(1)) > 0 ? 'data' : 'none';
  } catch {
    // A pipe's writer may only be slow. `child_process` gives every child an idle socket.
    return isPipe ? 'data' : 'unknown';
  }
}
