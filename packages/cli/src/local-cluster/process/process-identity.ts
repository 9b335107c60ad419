import { execFile, spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { holdsMarker, openMarker, type Marker } from './windows-process-marker.ts';

const run = promisify(execFile);

/**
 * Identifies a process uniquely. The operating system reuses process ids, so a stored id alone
 * could lead to killing an unrelated process. The id and start time together never repeat.
 */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in a platform-specific format, or on Windows the path of a marker. */
  readonly startTime: string;
}

/** The prefix of a start time from `ps`. */
const UTC = 'UTC ';

/** Stays open for as long as this process runs. */
let ownMarker: Marker | undefined;

/** Identifies the current process. */
export async function identifySelf(): Promise<ProcessIdentity> {
  const { pid } = process;
  const startTime = process.platform === 'win32' ? (ownMarker ??= openMarker()).path : await readStartTime(pid);
  if (startTime === undefined) throw new Error('cannot determine the start time of this process');
  return { pid, startTime };
}

/** A process that was just started. */
export interface IdentifiedChild {
  readonly child: ChildProcess;
  /** Resolves with undefined if the process has already exited. Rejects if it did not start. */
  readonly identity: Promise<ProcessIdentity | undefined>;
}

/** Starts a process with an empty standard input, and with both output streams in `output`. */
export function spawnIdentified(
  command: string,
  args: readonly string[],
  output: number | 'ignore',
  options: SpawnOptions = {},
): IdentifiedChild {
  const marker = process.platform === 'win32' ? openMarker() : undefined;
  try {
    const child = spawn(command, args, { ...options, stdio: [marker?.fd ?? 'ignore', output, output] });
    const identity = once(child, 'spawn').then(async () => {
      const pid = child.pid as number;
      const startTime = marker?.path ?? (await readStartTime(pid));
      return startTime === undefined ? undefined : { pid, startTime };
    });
    return { child, identity };
  } finally {
    if (marker) closeSync(marker.fd);
  }
}

/**
 * Whether this exact process is still running. Another process that reuses its id does not count.
 */
export async function isRunning({ pid, startTime }: ProcessIdentity): Promise<boolean> {
  if (process.platform !== 'win32') return (await readStartTime(pid)) === startTime;
  return holdsMarker(pid, startTime);
}

/**
 * Sends a signal to this exact process, never to another one that reuses its id.
 *
 * @returns false if the process has exited.
 */
export async function signalProcess(target: ProcessIdentity, signal: NodeJS.Signals): Promise<boolean> {
  if (!(await isRunning(target))) return false;
  try {
    return process.kill(target.pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

/** Undefined if there is no such process, or a zombie. */
function readStartTime(pid: number): Promise<string | undefined> {
  return process.platform === 'linux' ? linuxStartTime(pid) : posixStartTime(pid);
}

/**
 * The start time in clock ticks since boot, prefixed with the boot id because ticks restart at
 * every boot.
 */
async function linuxStartTime(pid: number): Promise<string | undefined> {
  try {
    const [stat, boot] = await Promise.all([
      readFile(`/proc/${pid}/stat`, 'utf8'),
      readFile('/proc/sys/kernel/random/boot_id', 'utf8'),
    ]);
    return parseLinuxStat(stat, boot.trim());
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}

/**
 * Parses `/proc/<pid>/stat`. The second field, the executable's name, may contain spaces and
 * parentheses, so fields are counted from the last `)`. Exported for its test.
 */
export function parseLinuxStat(stat: string, bootId: string): string | undefined {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[0];
  const startTicks = fields[19];
  if (state === 'Z' || state === 'X' || startTicks === undefined) return undefined;
  return `${bootId}/${startTicks}`;
}

async function posixStartTime(pid: number): Promise<string | undefined> {
  try {
    // Local time would change with the time zone, and the process would seem to be another one.
    const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC0' };
    const { stdout } = await run('ps', ['-o', 'stat=,lstart=', '-p', String(pid)], { env });
    const [state = '', ...start] = stdout.trim().split(/\s+/);
    return state === '' || state.startsWith('Z') ? undefined : UTC + start.join(' ');
  } catch {
    // ps exits with 1 if there is no such process.
    return undefined;
  }
}
