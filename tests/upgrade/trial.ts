import { Clients, type ClientsReport, type Sdk } from './clients.ts';
import { DeployedJob, type JobSdk } from './deployed-job.ts';
import { waitAsDocumented } from './documented-wait.ts';
import { Cleanup } from '../support/cleanup.ts';
import type { ProcessCluster } from '../support/process-cluster.ts';
import {
  clusterUuidOf,
  hasEqualStates,
  leaderOf,
  startAs,
  startRelease,
  type ServerProgram,
} from './release-servers.ts';

/** The measurements of one server's restart as another release. */
export interface Change {
  readonly serverId: number;
  readonly to: string;
  readonly wasLeader: boolean;
  readonly exitCode: number | null;
  /**
   * The longest time without an acknowledged write, from the server's stop until it was in sync
   * again.
   */
  readonly gapMs: number;
  /** How long the server took to stop, and how long the wait after its start took. */
  readonly stopMs: number;
  readonly startMs: number;
}

/** The result of an upgrade trial. */
export interface TrialReport extends ClientsReport {
  readonly changes: readonly Change[];
  readonly equalStates: boolean;
  /** The cluster UUID after each step. It must never change. */
  readonly histories: readonly string[];
}

/** The options of an upgrade trial. */
export interface TrialOptions {
  /** The releases to run in order. The cluster starts with the first. */
  readonly releases: readonly ServerProgram[];
  /** The path of this release's bundled `zkl`, which decides when the next server may stop. */
  readonly cliProgram: string;
  readonly sdk: Sdk;
  /** A second group of clients, with its own znodes. The report has only its faults. */
  readonly otherSdk?: Sdk | undefined;
  /**
   * Runs and checks a {@link DeployedJob}, which starts with this SDK. One of its instances is
   * replaced whenever all servers have changed their release.
   */
  readonly jobSdk?: JobSdk | undefined;
  /** The total writes per second of all clients. */
  readonly rate: number;
  readonly onChange?: (change: Change) => void;
}

/**
 * Moves a cluster from release to release under load, as the manual says: one server at a time, the
 * leader last, and with `zkl status --wait` after each.
 *
 * Meanwhile clients write, hold a lock and watch, and no call may fail.
 */
export async function changeReleases(options: TrialOptions): Promise<TrialReport> {
  const { releases, cliProgram, sdk, otherSdk, jobSdk, rate, onChange } = options;
  const [first, ...others] = releases as [ServerProgram, ...ServerProgram[]];
  await using cleanup = new Cleanup();
  const cluster = await startRelease(cleanup, first);
  const job = jobSdk && new DeployedJob(cleanup, cluster.endpoints, jobSdk);
  const clients = await Clients.start(sdk, cluster.endpoints, { rate });
  const more = otherSdk && (await Clients.start(otherSdk, cluster.endpoints, { count: 2, rate, root: '/other-' }));
  const wait = (): Promise<void> => waitAsDocumented(cliProgram, cluster.endpoints);
  try {
    const changes: Change[] = [];
    const histories: string[] = [];
    for (const program of others) {
      const leader = await leaderOf(cluster);
      for (const serverId of [...cluster.ids.filter((id) => id !== leader), leader]) {
        const change = await changeServer(cluster, clients, serverId, program, wait);
        changes.push(change);
        onChange?.(change);
      }
      histories.push(await clusterUuidOf(cluster));
      job?.replaceOne();
    }
    const report = await clients.finish();
    const faults = [...report.faults, ...((await more?.finish())?.faults ?? [])];
    await job?.check();
    return { ...report, faults, changes, histories, equalStates: await hasEqualStates(cluster) };
  } finally {
    await Promise.all([clients.close(), more?.close()]);
  }
}

/** Restarts one server as another release, and waits as {@link startAs} does. */
export async function changeServer(
  cluster: ProcessCluster,
  clients: Clients,
  serverId: number,
  program: ServerProgram,
  wait?: () => Promise<void>,
): Promise<Change> {
  const wasLeader = (await leaderOf(cluster)) === serverId;
  clients.takeLongestGapMs();
  const startedMs = performance.now();
  const [exitCode = null] = await cluster.stop([serverId]);
  const stoppedMs = performance.now();
  await startAs(cluster, serverId, program, wait);
  const [stopMs, startMs] = [stoppedMs - startedMs, performance.now() - stoppedMs];
  return { serverId, to: program.release, wasLeader, exitCode, gapMs: clients.takeLongestGapMs(), stopMs, startMs };
}
