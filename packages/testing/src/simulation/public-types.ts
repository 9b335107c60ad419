import type { Client, NodeClientOptions } from '@zkl/client-sdk';
import type { TestCluster, TestClusterOptions } from '../test-cluster.ts';

export const CALL_FAULTS = ['slowCall', 'lostRequest', 'lostResponse'] as const;
export const FAULT_KINDS = [
  'pause',
  'kill',
  'deploy',
  'partition',
  'clockJump',
  'killLeader',
  'outage',
  ...CALL_FAULTS,
] as const;

/** The kinds of faults: see docs/reference/simulation.md. */
export type FaultKind = (typeof FAULT_KINDS)[number];

/**
 * Options of {@link simulate}. `servers` and `server` are those of `startTestCluster`, but
 * `servers` defaults to 1, which is fastest.
 */
export interface SimulateOptions extends Pick<TestClusterOptions, 'servers' | 'server'> {
  /** Runs the seeds from 1 to this number. Default: 20. */
  readonly seeds?: number | undefined;
  /**
   * Instead of `seeds`: runs seeds until this many milliseconds of real time have passed. A busy
   * machine then tests less.
   */
  readonly budgetMs?: number | undefined;
  /**
   * Adds this many runs whose faults are chosen by call site, so that they also hit rare calls.
   * Their seeds are -1, -2 and so on. Use a multiple of 20. Default: 0.
   */
  readonly targetedSeeds?: number | undefined;
  /** Runs only this seed, and prints its whole trace if it fails. Default: `ZKL_SEED`. */
  readonly seed?: number | undefined;
  /** After a failure, leaves out every fault that it does not need. Default: true. */
  readonly minimise?: boolean | undefined;
  /**
   * The real time that one remote call, `outside` or file read may take, and the CPU time of a
   * synchronous loop, in milliseconds. Time in which the test is suspended does not count.
   * Default: 30,000.
   */
  readonly ioTimeoutMs?: number | undefined;
  /** Receives the lines of each seed's trace. Use it to see what a passing run did. */
  readonly onTrace?: ((lines: readonly string[], seed: number) => void) | undefined;
}

/** How many seeds have passed, ordinary and targeted, and how many faults they had in all. */
export interface SimulateResult {
  readonly seeds: number;
  readonly faults: number;
  /** The paths of the jobs of `schedule` whose function no seed has called. Absent if none. */
  readonly jobsNeverRun?: readonly string[];
  /**
   * The call sites that some run has reached, but at which no fault has started, such as
   * `query UPDATE accounts`. Present only with `targetedSeeds`.
   */
  readonly sitesNeverHit?: readonly string[];
}

/** What a scenario uses to start processes, inject faults and pass time. No fault hits it. */
export interface Simulation {
  /** Without the sign of a targeted seed, so that it can serve as an index. */
  readonly seed: number;
  /** The virtual time since the start of the run, in milliseconds. */
  readonly nowMs: number;
  /** The simulated cluster. Its `client()` lets the scenario prepare and check znodes. */
  readonly cluster: TestCluster;
  /**
   * Starts a process, which lives until it exits or a fault ends it, and then starts again. An
   * uncaught error or an exit code other than 0 fails the run, unless `restartOnCrash` is set.
   * A deploy kills it `killAfterMs` after the SIGTERM. Default: 10,000.
   *
   * @param main - A function, or an entry file as for {@link SimulatedProcess.run}.
   */
  process(
    name: string,
    main: ((p: SimulatedProcess) => unknown) | string | URL,
    options?: { readonly restartOnCrash?: boolean; readonly killAfterMs?: number },
  ): void;
  /**
   * Injects random faults for this long, by default of all kinds. Resolves when the last one is
   * over.
   */
  faults(ms: number, kinds?: readonly FaultKind[]): Promise<void>;
  /** Lets virtual time pass. Recovery from a fault can take a session timeout. */
  sleep(ms: number): Promise<void>;
  /** Runs real I/O, such as a query of a database, while virtual time stands still. */
  outside<T>(call: () => T): Promise<Awaited<T>>;
  /** Adds a line to the trace. */
  log(text: string): void;
}

export type Scenario = (sim: Simulation) => Promise<void>;

/** What one start of a process receives. */
export interface SimulatedProcess {
  /** The name that was given to {@link Simulation.process}. */
  readonly name: string;
  /** Aborted by a deploy, like SIGTERM. The process ends with `main`, or after `killAfterMs`. */
  readonly signal: AbortSignal;
  /**
   * Creates a client of the simulated cluster. `createClient` does the same inside the process, and
   * ignores its endpoints, TLS, credentials and telemetry.
   */
  client(options?: Omit<NodeClientOptions, 'endpoints' | 'connect' | 'telemetry'>): Client;
  /**
   * Puts an object or a function, such as a database or a fake of one, behind the simulated
   * network. Each call takes up to 10 ms, is atomic, and may use real I/O. Its arguments and result
   * are copied if they are plain data. A failed assertion in it fails the run.
   */
  remote<T extends object>(target: T): Remote<T>;
  /**
   * Puts a `Pool` of the package `pg` behind the simulated network. The result has `query`,
   * `connect` and `end`, with promises. A statement waits for a lock in virtual time, and a
   * transaction rolls back when its process dies or its connection is reset. Each result has
   * up to the pool's `max` connections, and further callers wait for one.
   */
  postgres<T extends PostgresPool>(pool: T): T;
  /**
   * Runs a JavaScript or TypeScript file, and resolves with its exports. Each call evaluates the
   * application's own modules afresh, while packages are shared. Needs the package `esbuild`.
   *
   * @param file - A file URL, or a path relative to the working directory.
   */
  run<Exports = unknown>(file: string | URL, options?: RunOptions): Promise<Exports>;
}

/** What the modules of an entry file get in place of the real thing. */
export interface RunOptions {
  /** Exports by package name, or by a path relative to the entry file, such as `./db.ts`. */
  readonly modules?: Readonly<Record<string, object>> | undefined;
  /** Global variables, such as `fetch`. By default, `console` prints to the trace. */
  readonly globals?: Readonly<Record<string, unknown>> | undefined;
}

/** The part of a `Pool` of the package `pg` that the simulation uses. */
export interface PostgresPool {
  readonly totalCount: number;
  readonly options?: { readonly max?: number | undefined; readonly connectionTimeoutMillis?: number | undefined };
  connect(): Promise<unknown>;
}

/** An object whose methods all return promises. Async methods keep their overloads and generics. */
export type Remote<T> = T extends (...values: infer Values) => infer Result
  ? [Result] extends [Promise<unknown>]
    ? T
    : (...values: Values) => Promise<Awaited<Result>>
  : T extends Members<T>
    ? T
    : Members<T>;
type Members<T> = { [Key in keyof T]: Remote<T[Key]> };
