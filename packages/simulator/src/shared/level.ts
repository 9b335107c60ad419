import type { PlantedBug } from './planted-bug.js';
import type { Events } from './run-events.js';
import type { HistoryRecord } from '../history/record.js';
import type { Trace } from './trace.js';

export type LevelName = 'core' | 'node' | 'world';

/** What the settings of every level have. */
export interface CommonSettings {
  readonly seed: number;
  readonly plantedBugs: ReadonlySet<string>;
}

/** How the settings of a seed are drawn. */
export interface DrawOptions<S> {
  /** Rules to switch off, by name. */
  readonly plantedBugs?: ReadonlySet<string> | undefined;
  /** Always this many servers. */
  readonly servers?: number | undefined;
  /**
   * Worlds: clusters of mixed releases alone, with little else to do. Many seeds in little time.
   */
  readonly mixed?: boolean | undefined;
  /** Whether the members change. By default they do in a share of the seeds. */
  readonly members?: boolean | undefined;
  /** Worlds: whether there are ZooKeeper clients. By default there are in a share of the seeds. */
  readonly zookeeper?: boolean | undefined;
  /** Worlds: whether clients share partitions. By default they do in a share of the seeds. */
  readonly partitions?: boolean | undefined;
  /** Replaces what was drawn: for a bug that few runs would meet, and for the minimiser. */
  readonly override?: Partial<S> | undefined;
}

/** Gets each line of the story of a run. */
export type Print = (line: string) => void;

/** One run of a seed. */
export interface Run<S> {
  readonly settings: S;
  readonly trace: Trace;
  /**
   * All of it, event by event. Throws what went wrong. If `isStepped` is false, a level without
   * promises need not pause after each event, which is faster.
   */
  events(isStepped?: boolean): Events;
}

/** What a run came to, as all levels tell it. */
export interface Outcome {
  /** Blocks committed. */
  readonly committed: number;
  /** What clients asked for, was answered and was checked. */
  readonly operations: number;
  readonly simulatedSeconds: number;
  /** How often what happened: a run that reached nothing proves nothing. */
  readonly counts: ReadonlyMap<string, number>;
  /** What the clients saw, at a level that has whole ones. */
  readonly history?: readonly HistoryRecord[];
}

/** The part of a level that is needed to run a seed. */
export interface SeedRunner<S extends CommonSettings, R extends Run<S>, O extends Outcome> {
  drawSettings(seed: number, options: DrawOptions<S>): S;
  /** Sets a run up. Nothing has happened in it yet. */
  prepare(settings: S, print?: Print): R;
  outcomeOf(run: R): O;
}

/**
 * One level of the simulation. The runner, the minimiser and the command line are the same for all
 * levels. This is all that they know of each.
 */
export interface Level<S extends CommonSettings, R extends Run<S>, O extends Outcome> extends SeedRunner<S, R, O> {
  readonly name: LevelName;
  /** Whether its runs make promises. Those that make none take less time. */
  readonly hasPromises: boolean;
  /** How many seeds are run when nobody says how many. */
  readonly seeds: number;
  readonly plantedBugs: readonly PlantedBug<S>[];
  /** Settings that are milder in one respect each. What saves most time comes first. */
  milderSettings(settings: S): Iterable<Partial<S>>;
}
