import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

/**
 * Identifies a process uniquely. The operating system reuses process ids, so a stored id alone
 * could lead to killing an unrelated process. The id and start time together never repeat.
 */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in a platform-specific format. It is only compared for equality. */
  readonly startTime: string;
}

/** Identifies the process that currently has this id; undefined if there is none, or a zombie. */
export async function identifyProcess(pid: number): Promise<ProcessIdentity | undefined> {
  const startTime = await startTimeReader()(pid);
  return startTime === undefined ? undefined : { pid, startTime };
}

/**
 * Whether this exact process is still running. Another process that reuses its id does not count.
 */
export async function isRunning(process: ProcessIdentity): Promise<boolean> {
  return (await identifyProcess(process.pid))?.startTime === process.startTime;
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

type StartTimeReader = (pid: number) => Promise<string | undefined>;

function startTimeReader(): StartTimeReader {
  if (process.platform === 'linux') return linuxStartTime;
  return process.platform === 'win32' ? windowsStartTime : posixStartTime;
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
    const env = { ...process.env, LC_ALL: 'C' };
    const { stdout } = await run('ps', ['-o', 'stat=,lstart=', '-p', String(pid)], { env });
    const [state = '', ...start] = stdout.trim().split(/\s+/);
    return state === '' || state.startsWith('Z') ? undefined : start.join(' ');
  } catch {
    // ps exits with 1 if there is no such process.
    return undefined;
  }
}

async function windowsStartTime(pid: number): Promise<string | undefined> {
  try {
    const script = `(Get-Process -Id ${pid}).StartTime.ToFileTimeUtc()`;
    const { stdout } = await run('powershell', ['-NoProfile', '-NonInteractive', '-Command', script]);
    return stdout.trim() || undefined;
  } catch {
    return undefined;
  }
}
