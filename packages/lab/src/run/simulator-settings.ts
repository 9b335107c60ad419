/** The simulator's settings for a run in the lab. */
import { drawSettings, MILD_NETWORK, NO_FAULTS, type Settings } from '@zkl/simulator/core';
import type { Setup } from './moment-link.ts';

const NEVER = 1e12;

export const CALM_DISK = { flushMin: 20, flushSpread: 25, stallRate: 0, stallFactor: 1 };
/** A disk that is slower than the network, so that a premature ack can lose a write. */
export const SLOW_DISK = { ...CALM_DISK, flushMin: 600 };

/** Settings that make messages slow enough to watch. The lab's clients replace the workload. */
const CALM: Partial<Settings> = {
  ticks: { heartbeat: 2, election: 6, sync: 30, settle: 1, resendMin: 3, resendMax: 12 },
  skew: 2,
  turnDelayMax: 0,
  applyDelayMax: 0,
  network: { ...MILD_NETWORK, latencyMin: 55, latencySpread: 35, noticeMax: 90, reconnectMax: 40 },
  disk: CALM_DISK,
  faults: NO_FAULTS,
  faultEvery: 0,
  proposeEvery: NEVER,
  readEvery: NEVER,
  snapshotEvery: 0,
  snapshotSlowness: 0,
  windowBytes: 1 << 20,
  recentBytes: 1 << 20,
  inflightBytes: 1 << 20,
  appendBytes: 1 << 16,
  safetyTicks: NEVER,
};

export function settingsOf({ mode, seed, servers, members }: Setup, plantedBugs: ReadonlySet<string>): Settings {
  if (mode === 'calm')
    return drawSettings(seed, { servers: servers ?? 5, members: false, plantedBugs, override: CALM });
  return drawSettings(seed, { servers, members, plantedBugs });
}

/** Splits the names of planted bugs, which are joined by `+`. */
export function switchesOf(bugs: string): Set<string> {
  return new Set(bugs === '' ? [] : bugs.split('+'));
}
