/** What clients and servers agree on for `SessionService.ReportWaits`. */

/** The tasks of busy processes wait for each other all the time, but not for this long. */
export const DEADLOCK_MS = 10_000;

/** How often a report is repeated, how long a server keeps it, and its largest size. */
export const WAIT_REPORT = { intervalMs: 4_000, keptMs: 10_000, sizeMax: 16_384 } as const;

/** About the bytes of one `NestedWait`. */
export function waitSizeOf(path: string, tokenCount: number): number {
  return 32 + path.length + 8 * tokenCount;
}
