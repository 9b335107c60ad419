import type { PlantedBug } from './planted-bug.js';
import type { Events } from './run-events.js';
import type { HistoryRecord } from '../history/record.js';
import type { Trace } from './trace.js';

export type LevelName = 'core' | 'node' | 'world';

/** The settings that the core, node and world simulations have in common. */
export interface CommonSettings {
  readonly seed: number;
  readonly plantedBugs: ReadonlySet<string>;
}

/** Options that constrain the random settings which are derived from a seed. */
export interface DrawOptions<S> {
  /** The names of the planted bugs to switch on. */
  readonly plantedBugs?: ReadonlySet<string> | undefined;
  /** A fixed number of servers. By default the seed determines it. */
  readonly servers?: number | undefined;
  /** World level: run only clusters of mixed releases, with a light workload, for speed. */
  readonly mixed?: boolean | undefined;
  /** Whether the run has membership changes. By default a share of the seeds has them. */
  readonly members?: boolean | undefined;
  /** World level: whether there are ZooKeeper clients. By default a share of the seeds has them. */
  readonly zookeeper?: boolean | undefined;
  /** World level: whether clients share partitions. By default they do in a share of the seeds. */
  readonly partitions?: boolean | undefined;
  /** Replaces drawn settings, for the minimiser and for bugs that few runs would hit. */
  readonly override?: Partial<S> | undefined;
}

/** Receives each line of a run's trace. */
export type Print = (line: string) => void;

/** One simulation run, which its seed and settings determine completely. */
export interface Run<S> {
  readonly settings: S;
  readonly trace: Trace;
  /**
   * Steps through the run event by event, and throws if it fails. If `isStepped` is false, a level
   * without promises need not yield after each event, which is faster.
   */
  events(isStepped?: boolean): Events;
}

/** The statistics that every simulation run reports, whether of the core, nodes or world. */
export interface Outcome {
  /** The number of committed blocks. */
  readonly committed: number;
  /** The number of client operations that completed and were checked. */
  readonly operations: number;
  readonly simulatedSeconds: number;
  /** How often each kind of event happened, which shows what the run has actually tested. */
  readonly counts: ReadonlyMap<string, number>;
  /** The calls and responses that the clients saw, at the node and world levels. */
  readonly history?: readonly HistoryRecord[];
}

/** What the runner needs from the core, node or world simulation in order to run one seed. */
export interface SeedRunner<S extends CommonSettings, R extends Run<S>, O extends Outcome> {
  drawSettings(seed: number, options: DrawOptions<S>): S;
  /** Sets up a run, without running any event. */
  prepare(settings: S, print?: Print): R;
  outcomeOf(run: R): O;
}

/** One level of the simulator, as the shared runner, minimiser and command line see it. */
export interface Level<S extends CommonSettings, R extends Run<S>, O extends Outcome> extends SeedRunner<S, R, O> {
  readonly name: LevelName;
  /** Whether the simulated code uses promises. Simulations without them run faster. */
  readonly hasPromises: boolean;
  /** How many seeds are run if the command line does not say. */
  readonly seeds: number;
  readonly plantedBugs: readonly PlantedBug<S>[];
  /** Variants of the settings that are each milder in one respect, the biggest saving first. */
  milderSettings(settings: S): Iterable<Partial<S>>;
}
