import { once } from 'node:events';
import { connect } from 'node:net';
import { randomUUID } from 'node:crypto';
import { type Client, createClient, isZklError } from '@zkl/client-sdk';
import type { ClusterMember } from './members/cluster-member-args.ts';
import type { ProcessCluster } from './process-cluster.ts';

/** One event of a failover. `atMs` is the time since the kill. */
export type FailoverEvent =
  /** SIGKILL was sent to the leader. */
  | {
      readonly kind: 'killed';
      readonly atMs: number;
      readonly server: number;
      readonly pid: number;
      readonly epoch: number;
    }
  /** The kernel closed the leader's connections, so its followers and clients have noticed. */
  | { readonly kind: 'connectionLost'; readonly atMs: number }
  /** A majority has elected another server, which is serving. */
  | { readonly kind: 'elected'; readonly atMs: number; readonly server: number; readonly epoch: number }
  /**
   * The new leader acknowledged, in its own epoch, a write that a client sent at the time of the
   * kill and has retried since.
   */
  | { readonly kind: 'firstWrite'; readonly atMs: number; readonly zxid: bigint };

/** The result of a completed failover. */
export interface Failover {
  readonly killed: number;
  readonly elected: number;
  readonly epoch: number;
}

/** Options of {@link killLeader}. */
export interface FailoverOptions {
  /** Called for each event as soon as it is observed. */
  readonly onEvent: (event: FailoverEvent) => void;
  readonly signal: AbortSignal;
}

/** For the election, and for the first write. */
const TIMEOUT_MS = 30_000;

/**
 * Kills the leader with SIGKILL, and waits until another server is leader and has acknowledged a
 * write. The probe write deletes a znode that does not exist, so it goes through the log like any
 * other write but changes nothing.
 *
 * @throws ClusterError NO_LEADER if there is no leader to kill, or none is elected in time;
 *   ZklError if no write is acknowledged in time.
 */
export async function killLeader(cluster: ProcessCluster, { onEvent, signal }: FailoverOptions): Promise<Failover> {
  const leader = await cluster.leader({ signal, timeoutMs: 5_000 });
  const epochBefore = await epochOf(cluster, leader.id);
  await using client = createClient({ endpoints: cluster.endpoints, tls: cluster.tls, timeoutMs: TIMEOUT_MS });
  // Connect before the kill, to measure what an already connected client would experience.
  await client.connect({ signal });
  const connection = await holdConnection(leader);
  let killedAt = performance.now();
  const sinceKill = (): number => performance.now() - killedAt;

  const lost = connection.lost.then(() => onEvent({ kind: 'connectionLost', atMs: sinceKill() }));
  killedAt = performance.now();
  const gone = cluster.kill(leader.id, 'SIGKILL');
  onEvent({ kind: 'killed', atMs: 0, server: leader.id, pid: leader.pid ?? 0, epoch: epochBefore });
  let writtenAtMs = Infinity;
  const written = writeInLaterEpoch(client, epochBefore, signal).then((zxid) => ({
    zxid,
    atMs: (writtenAtMs = sinceKill()),
  }));
  // The write may fail during the election. Avoid an unhandled rejection: it is awaited below.
  written.catch(() => undefined);
  try {
    await Promise.all([gone, lost]);
    const next = await cluster.leader({ except: leader.id, timeoutMs: TIMEOUT_MS, signal });
    // The leader is detected by polling. If the write was acknowledged before the poll saw the new
    // leader, the time of the write is the more accurate one.
    const seenAtMs = Math.min(sinceKill(), writtenAtMs);
    const elected = {
      kind: 'elected',
      atMs: seenAtMs,
      server: next.id,
      epoch: await epochOf(cluster, next.id),
    } as const;
    onEvent(elected);
    onEvent({ kind: 'firstWrite', ...(await written) });
    return { killed: leader.id, elected: elected.server, epoch: elected.epoch };
  } finally {
    connection.close();
    await written.catch(() => undefined);
  }
}

async function epochOf(cluster: ProcessCluster, id: number): Promise<number> {
  return (await cluster.status()).find((member) => member.id === id)?.status?.epoch ?? 0;
}

/**
 * Writes until a write lands in an epoch after `epoch`. The first write may reach the old leader
 * before the signal does. It then has a zxid of the old epoch, even if it was retried, and proves
 * nothing about the new leader.
 */
async function writeInLaterEpoch(client: Client, epoch: number, signal: AbortSignal): Promise<bigint> {
  for (;;) {
    const zxid = await writeNothing(client, signal);
    if (Number(zxid >> 32n) > epoch) return zxid;
  }
}

/**
 * Sends a write that changes nothing, and returns its zxid. The write fails with NO_NODE, and the
 * zxid in that error proves that it went through the log.
 */
async function writeNothing(client: Client, signal: AbortSignal): Promise<bigint> {
  try {
    return (await client.delete(`/zkl-probe-${randomUUID()}`, { signal })).zxid;
  } catch (error) {
    if (isZklError(error, 'NO_NODE') && error.zxid !== undefined && error.zxid !== 0n) return error.zxid;
    throw error;
  }
}

/** Opens an idle connection to the server, to observe when the kernel closes it. */
async function holdConnection({ address }: ClusterMember): Promise<{ readonly lost: Promise<void>; close(): void }> {
  const at = address.lastIndexOf(':');
  const socket = connect({ host: address.slice(0, at).replace(/^\[|\]$/g, ''), port: Number(address.slice(at + 1)) });
  await once(socket, 'connect');
  const lost = new Promise<void>((resolve) => {
    socket.once('close', () => resolve());
  });
  // ECONNRESET is expected when the process is killed.
  socket.on('error', () => undefined);
  socket.resume();
  return { lost, close: () => socket.destroy() };
}
