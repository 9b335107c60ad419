/** A deliberate bug, which proves that the simulator detects the violation of a rule. */
export interface PlantedBug<S = object> {
  /** The switches that enable the bug. There are several if one rule backs up another. */
  readonly switches: readonly string[];
  /** The matching issue of ZooKeeper or its TLA+ specification. Empty for zkl's own rules. */
  readonly knownAs: string;
  /** The number of seeds, counted from `from`, within which the bug must be detected. */
  readonly within: number;
  /** The first seed to try for this planted bug, close to one that is known to detect it. */
  readonly from: number;
  /** Settings that make a simulation likely to hit a bug that is otherwise rare. */
  readonly override: Partial<S>;
  /** Whether the simulations that look for this bug have membership changes. Default false. */
  readonly members?: boolean;
  /** Whether the simulations that look for this bug have ZooKeeper clients. Default false. */
  readonly zookeeper?: boolean;
  /** Whether the simulations that look for this bug run in the liveness mode. Default false. */
  readonly liveness?: boolean;
  /** Whether only the core's assertions detect the bug. They are off for all other bugs. */
  readonly needsAssertions?: boolean;
  /** The properties whose violation counts as detecting the bug. Default: any. */
  readonly by?: readonly string[];
}
