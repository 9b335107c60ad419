import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { orElse } from '../base/or-else.ts';

/** A running process. */
export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The process session. Outside Linux it is the process group, as `ps` cannot report sessions. */
  readonly session: number;
  /** The id and the start time. Unlike the id alone, this is never reused. */
  readonly key: string;
  /** Whether it was started with this environment variable. False for another user's process. */
  hasVariable(name: string): boolean;
}

/**
 * Lists this machine's processes, without zombies. The list is empty on Windows. This is
 * synchronous because it also runs in an `exit` handler.
 */
export function listProcesses(): ProcessEntry[] {
  return process.platform === 'linux' ? listFromProc() : listFromPs();
}

function listFromProc(): ProcessEntry[] {
  // A read of /proc fails if the process has just exited, or belongs to another user.
  const pids = orElse(() => readdirSync('/proc'), []).filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    const read = (file: string): string => orElse(() => readFileSync(`/proc/${pid}/${file}`, 'latin1'), '');
    const stat = read('stat');
    // The executable's name may contain spaces and parentheses, so count from the last `)`.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const [state, parent, group, session] = fields;
    if (stat === '' || state === 'Z' || state === 'X') return [];
    return {
      ...{ pid: Number(pid), parent: Number(parent), group: Number(group), session: Number(session) },
      key: `${pid} ${fields[19]}`,
      hasVariable: (name: string) => read('environ').includes(`${name}=`),
    };
  });
}

/** Exported so that it can be tested on Linux. */
export function listFromPs(): ProcessEntry[] {
  if (process.platform === 'win32') return [];
  // The option `e` appends the environment to the command.
  const { stdout } = spawnSync('ps', ['axeww', '-o', 'pid=,ppid=,pgid=,stat=,lstart=,command='], {
    encoding: 'latin1',
    env: { ...process.env, LC_ALL: 'C', TZ: 'UTC0' },
    maxBuffer: Infinity,
  }) as { readonly stdout: string | null };
  const lines = (stdout ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +((?:\S+ +){5})(.*)$/gm);
  return [...lines].map(([, pid, parent, group, startTime, command = '']) => ({
    ...{ pid: Number(pid), parent: Number(parent), group: Number(group), session: Number(group) },
    key: `${pid} ${startTime}`,
    hasVariable: (name: string) => command.includes(`${name}=`),
  }));
}
