import type { ServerStatus } from '@zkl/client-sdk';
import { newestList, voterIdsOf } from './members/newest-member-list.ts';
import { type LogLine, readLogTail } from './process/server-log.ts';
import type { ProcessCluster } from './process-cluster.ts';
import { nextLogStart } from './server-process.ts';
import { epochOf, formatZxid } from '../base/format-zxid.ts';
import { waitUntil, type WaitingOptions } from './wait-until.ts';

/** How long a restarted server that completes a majority may take to serve, in milliseconds. */
const ELECTION_MS = 15_000;

/** How a restarted server caught up. Times are measured from the start of its process. */
export interface CatchUp {
  readonly id: number;
  readonly pid: number;
  /** When its process was started, by `performance.now()`. */
  readonly startedAtMs: number;
  /** The last zxid in its log at startup: 0 for an empty log, undefined if it was not reported. */
  readonly ownLogEnd: bigint | undefined;
  /**
   * The highest zxid that the other servers had committed at the restart; undefined if none of them
   * was serving.
   */
  readonly target: bigint | undefined;
  /** Whether a majority of the voters was responding. */
  readonly hasMajority: boolean;
  /** When it first responded to a status request; `caughtUpMs` is when it had applied `target`. */
  readonly answeredMs: number;
  readonly caughtUpMs: number;
  readonly status: ServerStatus;
  /** Whether the leader sent a full snapshot rather than the missing log entries. */
  readonly bySnapshot: boolean;
}

/**
 * Starts a server, after stopping it gracefully if it is running, and waits until it has applied
 * everything that the others had committed at that moment. If no other server is serving, waits
 * for the election if a majority is up, and otherwise only until the server responds.
 */
export async function restartAndCatchUp(
  cluster: ProcessCluster,
  id: number,
  options: WaitingOptions = {},
): Promise<CatchUp> {
  const running = (await cluster.status()).find((member) => member.id === id)?.process === 'running';
  if (running) await cluster.kill(id, 'SIGTERM');
  const target = await committedByOthers(cluster, id);
  const logFile = cluster.member(id).logFile;
  const logStart = await nextLogStart(logFile);
  const start = performance.now();
  await cluster.spawn([id]);
  let answered: { readonly status: ServerStatus; readonly atMs: number } | undefined;
  let hasMajority = false;
  const look = async (): Promise<ServerStatus | undefined> => {
    await cluster.checkAlive(id);
    const members = await cluster.status();
    const { status } = members.find((member) => member.id === id) ?? {};
    if (!status) return undefined;
    answered ??= { status, atMs: performance.now() - start };
    const list = newestList(members);
    const voters = list === undefined ? members.map((member) => member.id) : voterIdsOf(list);
    hasMajority = members.filter((member) => member.status && voters.includes(member.id)).length > voters.length / 2;
    // A majority may never serve, for example if its data directories are empty.
    const isElecting = hasMajority && !status.serving && performance.now() - start < answered.atMs + ELECTION_MS;
    if (target === undefined) return isElecting ? undefined : status;
    return status.serving && status.appliedZxid >= target ? status : undefined;
  };
  const timeoutMs = options.timeoutMs ?? 60_000;
  const status = await waitUntil(look, {
    what: `server ${id} to catch up`,
    timeoutMs,
    signal: options.signal,
    intervalMs: 5,
  });
  const caughtUpMs = performance.now() - start;
  const first = answered as NonNullable<typeof answered>;
  const lines = await readLogTail(logFile, 10_000, logStart);
  return {
    id,
    pid: cluster.member(id).pid ?? 0,
    startedAtMs: start,
    ownLogEnd: ownLogEndOf(lines) ?? seenLogEnd(first.status),
    target,
    hasMajority,
    answeredMs: first.atMs,
    caughtUpMs,
    status,
    bySnapshot: lines.some(({ event }) => event === 'snapshot_received'),
  };
}

async function committedByOthers(cluster: ProcessCluster, id: number): Promise<bigint | undefined> {
  const others = (await cluster.status())
    .filter((member) => member.id !== id)
    .flatMap(({ status }) => (status?.serving ? status : []));
  if (others.length === 0) return undefined;
  return others.reduce((most, { committedZxid }) => (committedZxid > most ? committedZxid : most), 0n);
}

/**
 * Reads the server's last zxid at startup from its `listening` log line. The status request is
 * unreliable for this: the server responds before it has loaded its log, and shortly afterwards the
 * status already includes entries from the leader.
 */
function ownLogEndOf(lines: readonly LogLine[]): bigint | undefined {
  const end = lines.find(({ event }) => event === 'listening')?.fields['lastLogged'];
  return typeof end === 'string' && /^0x[0-9a-f]+$/.test(end) ? BigInt(end) : undefined;
}

/**
 * Fallback for a server that logs only warnings. Its status reports 0 until it has loaded its log.
 */
function seenLogEnd({ serving, lastLoggedZxid }: ServerStatus): bigint | undefined {
  return serving || lastLoggedZxid === 0n ? undefined : lastLoggedZxid;
}

/** Describes which writes the server missed and how it received them; undefined if unknown. */
export function describeCatchUp({ ownLogEnd, target, bySnapshot }: CatchUp): string | undefined {
  if (ownLogEnd === undefined || target === undefined) return undefined;
  const end = `its own log ends at ${formatZxid(ownLogEnd)}`;
  if (ownLogEnd === target) return `${end}: it missed no writes`;
  if (bySnapshot) return `${end}: the leader sends it a snapshot of the whole state`;
  if (epochOf(ownLogEnd) !== epochOf(target))
    return `${end}: the leader sends it the writes since then, up to ${formatZxid(target)}`;
  return ownLogEnd < target ? `${end}: the leader sends it the ${target - ownLogEnd} writes that it missed` : end;
}
