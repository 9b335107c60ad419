/**
 * The faults to inject into a server process. They are stored as a JSON file next to its data
 * directory, which the preloaded module (`preload.ts`) polls.
 */
export interface FaultSpec {
  /** Incremented each time the test writes the file that tells a server which faults to inject. */
  readonly version: number;
  readonly disk?: DiskFaultSpec | undefined;
  readonly clock?: ClockFaultSpec | undefined;
  /** New connections to this port fail, as behind a firewall. */
  readonly blockedPort?: number | undefined;
}

/** The faults to inject into operations on files in the data directory. */
export interface DiskFaultSpec {
  /**
   * The calls that fail, and their error code. `sync` also covers writes to files opened with
   * O_DSYNC.
   */
  readonly fail?: { readonly calls: readonly DiskCall[]; readonly code: 'EIO' | 'ENOSPC' | 'EROFS' } | undefined;
  /** The number of those calls that succeed before the first failure. Default 0. */
  readonly after?: number | undefined;
  /**
   * Simulates a full disk: creating or growing a file fails with ENOSPC, but overwriting succeeds.
   */
  readonly full?: boolean | undefined;
  /** The delay added to every write and sync, in milliseconds. */
  readonly slowMs?: number | undefined;
  /** Holds back every write and sync for this long, or until the fault is replaced. */
  readonly stallMs?: number | undefined;
  /** Makes every write a short write, which the operating system is allowed to do. */
  readonly short?: boolean | undefined;
}

export type DiskCall = 'write' | 'sync' | 'read' | 'rename' | 'open';

export interface ClockFaultSpec {
  /** The offset to add to the wall clock, in milliseconds. */
  readonly wallOffsetMs?: number | undefined;
  /** How fast the monotonic clock and all timers run: 1.04 is four percent fast. Default 1. */
  readonly rate?: number | undefined;
}

/**
 * Returns the path of the file with the faults to inject into the server that has this data
 * directory.
 */
export function faultSpecFileOf(dataFolder: string): string {
  return `${dataFolder}.orders.json`;
}

/**
 * Returns the path of the file in which a server confirms the version of the faults that it has
 * applied.
 */
export function appliedVersionFileOf(dataFolder: string): string {
  return `${dataFolder}.obeyed`;
}
