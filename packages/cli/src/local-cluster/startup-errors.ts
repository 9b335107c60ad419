import { stat } from 'node:fs/promises';
import { ClusterError } from './errors.ts';
import type { MemberStatus } from './members/member-status.ts';
import type { ClusterMember } from './members/cluster-member-args.ts';
import { type LogLine, readLogTail } from './process/server-log.ts';
import type { ProcessEnd } from './process/exit-status.ts';

/** What the exit codes of `zkl-server` mean. */
const meanings: Readonly<Record<number, string>> = {
  0: 'it was asked to stop',
  2: 'its configuration, port or data directory cannot be used',
  3: 'its disk failed',
  4: 'its data is corrupt and no other server could repair it',
};

/** How many log lines an error message quotes. */
const LINES_SHOWN = 3;

/**
 * Explains why a server exited: the meaning of its exit code, and the last errors that it logged.
 */
export async function describeExit(
  id: number,
  end: ProcessEnd,
  logFile: string,
  logStart: number,
): Promise<ClusterError> {
  const how = end.signal ? `was terminated by ${end.signal}` : `exited with code ${end.code}`;
  const why = end.code === null ? undefined : meanings[end.code];
  const lines = await readLogTail(logFile, 200, logStart);
  const said = reasonsIn(lines).slice(-LINES_SHOWN);
  const inUse = lines.some(({ text }) => /PORT_IN_USE|EADDRINUSE/.test(text));
  const portHint = said.some((text) => text.includes('adminAddress: '))
    ? 'Change or remove adminAddress in the configuration file, which all servers share.'
    : 'Stop the process that is using the port, or choose other ports with --port-base.';
  return new ClusterError(
    inUse ? 'PORT_IN_USE' : 'SERVER_EXITED',
    [`server ${id} ${how}${why ? `: ${why}` : ''}`, ...said].join('\n  '),
    inUse ? portHint : `Read its log: zkl cluster logs ${id}`,
  );
}

/**
 * Builds the error for a startup timeout. It lists each server that is not serving, with its role
 * and the last warning that it logged.
 */
export async function describeWait(
  statuses: readonly MemberStatus[],
  members: readonly ClusterMember[],
  timeoutMs: number,
): Promise<ClusterError> {
  const late = statuses.filter(({ status }) => !status?.serving);
  const lines = late.map(async ({ id, status, error, process }) => {
    const log = members.find((member) => member.id === id)?.logFile ?? '';
    const warning = (await readLogTail(log, 200)).findLast(({ level }) => level !== undefined && level >= 40);
    const state = status
      ? `is ${status.role} in epoch ${status.epoch}`
      : process === 'running'
        ? `is not responding: ${error}`
        : process;
    const reason = warning && [warning.event, warning.message, warning.fields.damage].filter(Boolean).join(': ');
    return `server ${id} ${state}${reason ? `; its last warning: ${reason}` : ''}`;
  });
  return new ClusterError(
    'DEADLINE_EXCEEDED',
    [`not all servers are serving after ${timeoutMs} ms`, ...(await Promise.all(lines))].join('\n  '),
    'Read their logs with `zkl cluster logs <id>`. If the machine is busy, try again.',
  );
}

/**
 * Picks the log lines that best explain an exit: plain-text errors if there are any, otherwise
 * entries at error level, otherwise all lines.
 */
function reasonsIn(lines: readonly LogLine[]): string[] {
  const spoken = lines.filter(({ level, text }) => level === undefined && /^zkl-server: |^\w*Error\b/.test(text));
  const grave = lines.filter(({ level }) => level !== undefined && level >= 50);
  const telling = [spoken, grave, lines].find((candidates) => candidates.length > 0) ?? [];
  return telling.map(({ message, text }) => message ?? text);
}

/** The size of a file, in bytes; 0 when there is none. */
export async function sizeOf(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    () => 0,
  );
}
