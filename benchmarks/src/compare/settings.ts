/** The sizes and durations of a run. */
export interface Settings {
  /** The rounds that every row gets. */
  readonly rounds: number;
  /** The rounds that a close row gets at most. */
  readonly roundsMax: number;
  /** No additional round of a close row starts later than this. */
  readonly minutes: number;
  /** The duration of each measurement. */
  readonly seconds: number;
  /** The duration under light load, where a p99 needs more time to get enough writes. */
  readonly lightSeconds: number;
  /** Unmeasured load on new servers, because zkl and ZooKeeper are compiled as they run. */
  readonly warmupSeconds: number;
  /**
   * Before each warm-up, ZooKeeper runs until its JIT compilers are idle. A row fails if that takes
   * longer than this. 0 skips the step.
   */
  readonly jitSecondsMax: number;
  readonly servers: number;
  readonly valueBytes: number;
  /** For the rows `memory`, `snapshot` and `transfer`. */
  readonly znodes: number;
  /** Writes before the restart of all servers. */
  readonly entries: number;
  /** Leaders killed per round. */
  readonly kills: number;
  /** Leaders frozen per round. */
  readonly freezes: number;
  readonly sessions: number;
  /** For the row `deploy`. */
  readonly instances: number;
  /** For the row `expiry`. */
  readonly ephemerals: number;
  /** How long the row `snapshot` observes the leader. */
  readonly snapshotSeconds: number;
  /** Each connection has 100 of them. */
  readonly watchers: number;
  readonly clusterSizes: readonly number[];
}

export const fullSettings: Settings = {
  rounds: 3,
  roundsMax: 7,
  minutes: 60,
  seconds: 3,
  lightSeconds: 12,
  warmupSeconds: 12,
  jitSecondsMax: 300,
  servers: 3,
  valueBytes: 256,
  znodes: 1_000_000,
  entries: 500_000,
  kills: 3,
  freezes: 2,
  sessions: 10_000,
  instances: 1_000,
  ephemerals: 200_000,
  snapshotSeconds: 40,
  watchers: 10_000,
  clusterSizes: [3, 5, 7, 9],
};

/** A smoke test, whose figures mean little. */
export const quickSettings: Settings = {
  ...fullSettings,
  rounds: 1,
  roundsMax: 1,
  seconds: 1,
  lightSeconds: 1,
  warmupSeconds: 1,
  jitSecondsMax: 0,
  znodes: 20_000,
  entries: 20_000,
  kills: 2,
  freezes: 1,
  sessions: 300,
  instances: 100,
  ephemerals: 5_000,
  snapshotSeconds: 10,
  watchers: 2_000,
  clusterSizes: [3, 5],
};

/** The warm-up on warm servers, during which a new load generator is compiled. */
export function laterWarmupSeconds({ warmupSeconds }: Settings): number {
  return warmupSeconds / 4;
}
