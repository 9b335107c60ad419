/**
 * Finds out whether data was piped or redirected to a program that does not read it. Standard input
 * is often only inherited, from a `while read` loop, cron, ssh or a CI runner. So nothing here
 * blocks, or takes input that another process could still read.
 */
import { fstatSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';
import { Socket } from 'node:net';

/** An ancestor with more open files is not examined. */
const ANCESTOR_FILES_MAX = 1_024;
/**
 * The parent and the grandparent are assumed to share standard input if they cannot be examined.
 * Above them, such a process is usual, like `sudo` or a container's init, and ends the search.
 */
const NEAR_ANCESTORS = 2;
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
    // Only Linux has these files in /proc.
    return 'unknown';
  }
}

/** A loop has read its first line before it starts a command. */
function isAtStart(): boolean {
  return /^pos:\s*0$/m.test(readFileSync('/proc/self/fdinfo/0', 'utf8'));
}

/**
 * Whether the pipe or socket was created for this process, so that no ancestor in its session has
 * it open. The parent alone does not tell: in `jq < <(zkl get /a)`, it is jq, which has replaced
 * the input that zkl has inherited from their shell.
 */
function isOwnPipe(): boolean {
  const pipe = readlinkSync('/proc/self/fd/0');
  const { parent, session } = relativesOf('self');
  // Any process can open a named pipe. An orphan's new parent says nothing about its input.
  if (!/^(?:pipe|socket):/.test(pipe) || parent <= 1 || relativesOf(parent).session !== session) return false;
  for (let pid = parent, generation = 1; pid > 0; generation++) {
    const ancestor = examine(pid, session);
    if (ancestor === 'other session') break;
    if (ancestor === 'unknown') return generation > NEAR_ANCESTORS;
    if (ancestor.files.includes(pipe)) return false;
    pid = ancestor.parent;
  }
  return true;
}

interface Ancestor {
  readonly parent: number;
  readonly files: readonly (string | undefined)[];
}

function examine(pid: number, ownSession: number): Ancestor | 'other session' | 'unknown' {
  try {
    const { parent, session } = relativesOf(pid);
    if (session !== ownSession) return 'other session';
    const descriptors = readdirSync(`/proc/${pid}/fd`);
    if (descriptors.length > ANCESTOR_FILES_MAX) return 'unknown';
    return { parent, files: descriptors.map((fd) => targetOf(`/proc/${pid}/fd/${fd}`)) };
  } catch {
    // Linux hides the files of another user's process.
    return 'unknown';
  }
}

function relativesOf(pid: number | 'self'): { readonly parent: number; readonly session: number } {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const [, , parent, , session] = stat.slice(stat.lastIndexOf(')')).split(' ');
  return { parent: Number(parent), session: Number(session) };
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
    return isPipe ? 'data' : 'none';
  }
}
