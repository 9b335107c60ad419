import type { ServerStatus } from '../base/api/cluster-results.ts';
import type { Note } from './overview-types.ts';
import type { Finding } from './facts/diagnosis-types.ts';
import { THRESHOLDS } from './facts/thresholds.ts';

type Server = Pick<ServerStatus, 'serverId' | 'role' | 'clock'>;

const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
] as const;

/**
 * Notes for `status` that name each server whose clock is far from the median of all. Servers that
 * report no clock are left out. Of two servers both are named, since either may be wrong.
 */
export function clockNotes(servers: readonly Server[]): Note[] {
  return clockFindings(servers).map(({ note }) => note);
}

/** {@link clockNotes}, with the problem that each note is about. */
export function clockFindings(servers: readonly Server[]): Finding[] {
  const clocks = servers.flatMap(({ serverId, role, clock }) => (clock ? { serverId, role, ...clock } : []));
  const median = medianOffsetMs(clocks);
  return clocks.flatMap((own) => {
    const findings: Finding[] = [];
    const isLeader = own.role === 'leading';
    if (Math.abs(own.offsetMs - median) > THRESHOLDS.clockSkewMsMax) {
      const aheadMs = own.offsetMs - medianOffsetMs(clocks.filter((other) => other !== own));
      const skew = `${spanOf(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} the others'`;
      const effect = `writes and scheduled jobs ${isLeader ? 'use its time' : 'will use its time if it becomes the leader'}`;
      const text = `server ${own.serverId}: its clock is ${skew}, and ${effect}: synchronize the clocks`;
      findings.push({ name: 'ZklClockSkew', servers: [own.serverId], note: [text, isLeader ? 'bad' : 'warn'] });
    }
    if (isLeader && own.writesAheadMs > THRESHOLDS.clockSkewMsMax) {
      const problem = `new writes get a time ${spanOf(own.writesAheadMs)} ahead of the leader's clock, which stops scheduled jobs`;
      const remedy = 'run "zkl level --now"';
      const text = `${problem}; below feature level 6 the time never goes back: ${remedy}`;
      findings.push({ name: 'ZklLevelBehind', servers: [own.serverId], note: [text, 'bad'] });
    }
    return findings;
  });
}

function medianOffsetMs(clocks: readonly { readonly offsetMs: number }[]): number {
  const sorted = clocks.map(({ offsetMs }) => offsetMs).sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2;
}

function spanOf(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['seconds', 1_000];
  return `${Math.round(ms / unitMs)} ${unit}`;
}
