import type { PlantedBug } from './planted-bug.ts';
import type { Events } from './drive-event-loop.ts';
import type { HistoryRecord } from '../history/record.ts';
import type { Trace } from './trace.ts';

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
  /**
   * For simulations of whole servers: only clusters of mixed releases, with a light workload, for
   * speed.
   */
  readonly mixed?: boolean | undefined;
  /** Whether the simulation has membership changes. By default a share of the seeds has them. */
  readonly members?: boolean | undefined;
  /**
   * For simulations of whole servers: whether there are ZooKeeper clients. By default a share of
   * the seeds has them.
   */
  readonly zookeeper?: boolean | undefined;
  /**
   * For simulations of whole servers: whether clients share partitions. By default they do in a
   * share of the seeds.
   */
  readonly partitions?: boolean | undefined;
  /** For the core and world levels: whether a minority gets permanent faults. Default false. */
  readonly liveness?: boolean | undefined;
  /** Replaces drawn settings, for the minimiser and for bugs that few runs would hit. */
  readonly override?: Partial<S> | undefined;
}

/** Receives each line of a simulation's trace. */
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
  /** How often each kind of event happened, which shows what the simulation has actually tested. */
  readonly counts: ReadonlyMap<string, number>;
  /**
   * The calls and responses that the clients saw. Absent in a simulation of the consensus core
   * alone.
   */
  readonly history?: readonly HistoryRecord[];
}

/** What the runner needs from the core, node or world simulation in order to run one seed. */
export interface SeedRunner<S extends CommonSettings, R extends Run<S>, O extends Outcome> {
  drawSettings(seed: number, options: DrawOptions<S>): S;
  /** Sets up a simulation, without running any of its events. */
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
