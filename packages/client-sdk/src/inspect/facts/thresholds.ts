/** The limits that the alerts have too, and those of the problems without an alert. */
export const THRESHOLDS = {
  diskFreeShareMin: 0.2,
  /** A server needs few files, so the share of free inodes matters only below this number. */
  freeInodesMin: 10_000,
  leaderChangesMax: 3,
  leaderChangesWindowMs: 600_000,
  /** A quarter of the 30 s that a server reports. A few long writes stay well below it. */
  blockedMsMax: 7_500,
  dataShareMax: 0.8,
  lagBytesMax: 8 * 1024 * 1024,
  /** Far above the delay of a status response, and above the error of synchronized clocks. */
  clockSkewMsMax: 5_000,
  certificateLeftMsMin: 14 * 86_400_000,
  /** Two voters that have both served for this long have had time to connect to each other. */
  connectMsMax: 10_000,
  /** For how long the start of a server is worth a note. */
  recentStartMs: 300_000,
  /** As for the log event `write_pending`. */
  pendingWriteMsMax: 5_000,
} as const;
