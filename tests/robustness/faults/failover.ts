import { isAcknowledged, type Trial } from './trial.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

/** The measurement of one leader failover under load. */
export interface Failover {
  readonly leader: number;
  /**
   * The milliseconds from the signal until a client's first write was acknowledged by the next
   * leader.
   */
  readonly gapMs: number;
}

/**
 * Kills or stops the leader with a signal, and waits until a write is acknowledged in a later
 * epoch. Except for SIGSTOP, it also waits for the process to exit.
 */
export async function failOver(trial: Trial, signal: NodeJS.Signals, timeoutMs = PATIENCE_MS): Promise<Failover> {
  const { id, pid } = await trial.cluster.leader();
  if (pid === undefined) throw new Error(`server ${id} leads, and has no process`);
  const epoch = epochOf(trial.acknowledged);
  const acknowledged = trial
    .next((record) => isAcknowledged(record) && epochOf('zxid' in record ? (record.zxid ?? 0) : 0) > epoch, timeoutMs)
    .then(() => performance.now());
  const startedMs = performance.now();
  // Signal the process directly. The cluster's own method checks the process first, which would add
  // to the measured time.
  process.kill(pid, signal);
  const gapMs = (await acknowledged) - startedMs;
  if (signal !== 'SIGSTOP') await until(`server ${id} to end`, () => !isThere(pid), timeoutMs);
  return { leader: id, gapMs };
}

/** Returns the epoch of a zxid that is given as one number. */
export function epochOf(zxid: number): number {
  return Math.floor(zxid / 2 ** 32);
}

function isThere(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
