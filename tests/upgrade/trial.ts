import { Clients, type ClientsReport, type Sdk } from './clients.js';
import { MixedCluster, type ServerProgram } from './mixed-cluster.js';

/** A server that was stopped and went on as another release. */
export interface Change {
  readonly serverId: number;
  readonly to: string;
  readonly wasLeader: boolean;
  readonly exitCode: number | null;
  /** The longest time without an acknowledgement from its stop until it counted again. */
  readonly gapMs: number;
  /** How long it took to stop, and then to serve and count again. */
  readonly stopMs: number;
  readonly startMs: number;
}

/** What came of a trial. */
export interface TrialReport extends ClientsReport {
  readonly changes: readonly Change[];
  readonly equalStates: boolean;
  /** The ids that the history had, each time that all servers knew one: always the same. */
  readonly histories: readonly string[];
}

/** What a trial is told. */
export interface TrialOptions {
  /** The cluster begins with the first, and goes on to each of the others. */
  readonly releases: readonly ServerProgram[];
  readonly sdk: Sdk;
  /** Writes a second. */
  readonly rate: number;
  readonly onChange?: (change: Change) => void;
}

/** Changes all servers of a cluster from release to release while clients use it: one by one, the leader last. */
export async function changeReleases({ releases, sdk, rate, onChange }: TrialOptions): Promise<TrialReport> {
  const [first, ...others] = releases as [ServerProgram, ...ServerProgram[]];
  await using cluster = await MixedCluster.start(first);
  const clients = await Clients.start(sdk, cluster.endpoints, { rate });
  try {
    const changes: Change[] = [];
    const histories: string[] = [];
    for (const program of others) {
      const leader = await cluster.leader();
      for (const serverId of [...cluster.ids.filter((id) => id !== leader), leader]) {
        const change = await changeServer(cluster, clients, serverId, program);
        changes.push(change);
        onChange?.(change);
      }
      if (program.namesHistory) histories.push(await cluster.history());
    }
    const report = await clients.finish();
    return { ...report, changes, histories, equalStates: await cluster.equalStates() };
  } finally {
    await clients.close();
  }
}

/** Stops one server, and waits until it counts again with the program of another release. */
export async function changeServer(
  cluster: MixedCluster,
  clients: Clients,
  serverId: number,
  program: ServerProgram,
): Promise<Change> {
  const wasLeader = (await cluster.leader()) === serverId;
  clients.takeLongestGapMs();
  const startedMs = performance.now();
  const exitCode = await cluster.stop(serverId);
  const stoppedMs = performance.now();
  await cluster.spawn(serverId, program);
  await cluster.counts(serverId);
  const [stopMs, startMs] = [stoppedMs - startedMs, performance.now() - stoppedMs];
  return { serverId, to: program.release, wasLeader, exitCode, gapMs: clients.takeLongestGapMs(), stopMs, startMs };
}
