/**
 * The name, severity and remedy of every problem. The alerts in `deploy/monitoring/alerts.yaml`
 * repeat them, and `docs/operating/problems.md` has a section for each: a test compares all three.
 */

export type Severity = 'critical' | 'warning';

export interface ProblemKind {
  readonly severity: Severity;
  /** Commands are in backticks. `zkl status` fills in their ID, PATH, SESSION and LIMITS. */
  readonly remedy: string;
}

const critical = (remedy: string): ProblemKind => ({ severity: 'critical', remedy });
const warning = (remedy: string): ProblemKind => ({ severity: 'warning', remedy });

/** The problems that `zkl status` finds, in the order in which it lists them. */
export const PROBLEMS = {
  ZklSeparateClusters: critical(
    'First check the addresses: if one of your endpoints belongs to another cluster, such as staging, remove it and change nothing on the servers. Only if all these servers should form one cluster, decide which has the right data. Stop the other servers, move their data directories away, and start them with the members of that cluster and --initial-cluster-state existing.',
  ),
  ZklDataDirectoryLost: critical(
    'Do not restart any server yet. Run `zkl backup save rescue.zklb` now: the server sends its data from memory, but may exit as soon as it needs a file. If the directory was only moved or unmounted, put it back. Otherwise restart this server with an empty one and --initial-cluster-state existing, if a majority of the voters still has theirs. If not, restore that backup: see `zkl-server restore --help`.',
  ),
  ZklNoLeader: critical(
    'Start the servers that are down, with their data directories. If they are running, look for still_not_serving in their logs, and repair the network between them. If a majority of the data directories is lost, see `zkl-server restore --help`.',
  ),
  ZklStateDiverged: critical(
    'Start every server that is down, with its data: a majority then repairs the server that differs. If the problem lasts with all servers up, keep copies of all data directories, and report a bug.',
  ),
  ZklWritesRefused: critical(
    'Unless ZklDataDirectoryLost is reported too, free some space on the disk of the data directory, more than limits.logSegmentBytes (16 MiB by default), or enlarge it. The server then recovers by itself. Never delete log segments or snapshots. If df shows free space, the inodes (df -i) or a quota are used up.',
  ),
  ZklDiskHangs: critical(
    'Check the volume of the data directory and the kernel log of that machine. The server recovers by itself once the write ends. If the disk has failed, replace it, and start the server with an empty data directory while the others serve.',
  ),
  ZklNextLossStops: critical('Bring back or replace the missing server first. Until then, do not restart another one.'),
  ZklServerAway: warning(
    'If the server is down, start it with its data directory. Otherwise check that its process is not frozen, and read its log for a problem of its network or disk. Only if it is lost for good, run `zkl members remove ID`, and start a new server with --join.',
  ),
  ZklVotersDisconnected: warning(
    'Repair the network between them, in both directions: the events peer_dial_failed and peer_refused in their logs name the cause. Until then, run `zkl status --wait` before you stop any server.',
  ),
  ZklNotServing: warning(
    'Wait if the server is starting or catching up. Otherwise fix the reason that its /readyz and the event still_not_serving in its log give. Stop a server that was removed, or restart it to join again.',
  ),
  ZklDiskFillsUp: warning(
    'Free some space on the disk of the data directory by moving other files away, or enlarge it. Never delete log segments or snapshots.',
  ),
  ZklInodesRunOut: warning(
    'Move files of other programs off the disk of the data directory, or enlarge it: df -i shows its inodes. Never delete log segments or snapshots.',
  ),
  ZklMemoryFillsUp: warning(
    'Find the largest subtrees with `zkl du /`, and delete what is not needed. Or give all servers more memory, and raise limits.dataBytesMax if it is set.',
  ),
  ZklFollowerLags: warning(
    'Check the disk of that server, its CPU load and its network to the leader, or write less. It catches up by itself.',
  ),
  ZklLeaderChanges: warning(
    'Read the reason of the event not_serving in the logs. Fix stalls and packet loss, or raise timing.electionTimeoutMs.',
  ),
  ZklOverloaded: warning(
    'Raise the CPU limit, stop swapping, or find the load with `zkl clients` and in zkl_operations_total.',
  ),
  ZklClockSkew: warning('Synchronize the clocks of all servers, for example with NTP. No restart is needed.'),
  ZklCertificateEnds: warning(
    'Renew the certificate, and replace its files: the server reloads them within 10 s. If zkl issued it, run `zkl cert cluster --renew` in the directory where you created it, or for the certificate of a single server see `zkl help cert server`. If a CA expires, replace that CA. If peers will refuse it, `zkl-server config check` says why.',
  ),
  ZklReloadFailed: warning(
    'Correct the files that the event reload_failed in the log of that server names. It reloads them within 10 s. Do not restart it before that, because it may not start.',
  ),
  ZklOpenToEverybody: warning(
    'Restart each of these servers with an enforced policy (auth.policyFile) and a peer secret (peerSecretFile), or let it listen only on loopback (--host 127.0.0.1).',
  ),
  ZklPoliciesDiffer: warning(
    'Give all servers the same auth.policyFile. A server reloads that file within 10 s, and one that runs without a policy needs a restart.',
  ),
  ZklMayBootstrap: warning(
    'Set initialClusterState to existing on those servers (--initial-cluster-state existing, or ZKL_INITIAL_CLUSTER_STATE=existing). Restart them one at a time, and run `zkl status --wait` before each restart.',
  ),
  ZklLevelBehind: warning(
    'Upgrade the servers that run an earlier release. Once you will not roll back, run `zkl level --now`.',
  ),
  ZklClientLimited: warning(
    'Find who holds or sends the most with `zkl clients`, and stop or fix that application. If the load is intended, raise the limit.',
  ),
  ZklQuotaFull: warning(
    'See what uses the quota with `zkl du PATH`, and delete what is not needed. Or raise it with `zkl quota set PATH LIMITS`.',
  ),
  ZklDeadlock: warning(
    'See the holders with `zkl locks PATH`. If they are stuck, stop the holder of one lock with `zkl locks cancel PATH`. If it ignores that, or holds a permit, restart it, or release all its locks with `zkl sessions end SESSION`. Then make the application acquire these locks in one order.',
  ),
  ZklJobFailed: warning(
    'Read the error with `zkl schedules PATH`, and fix its cause. Then repeat the run with `zkl schedules retry PATH`.',
  ),
  ZklJobUnhealthy: warning(
    'See the instances and runs with `zkl schedules PATH`. Start the service of a job that has no instance, end a run that hangs with `zkl schedules cancel PATH`, and finish a deploy that changes the expression. Only if the job is obsolete, run `zkl schedules remove PATH`.',
  ),
} as const satisfies Record<string, ProblemKind>;

export type ProblemName = keyof typeof PROBLEMS;

/** The page of the manual about a problem or an alert, relative to the root of the repository. */
export function pageOf(name: string): string {
  return `docs/operating/problems.md#${name.toLowerCase()}`;
}
