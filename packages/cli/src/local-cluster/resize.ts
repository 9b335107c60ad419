/**
 * Grows and shrinks a local cluster while it serves. Each step compares `cluster.json` and the
 * member list with the wanted size, so a resize that was interrupted can be run again, with the
 * same size or another. `cluster.json` lists a server from before its first start until its data is
 * deleted, so that no process is ever lost track of.
 */

import { rm } from 'node:fs/promises';
import { createClient, type Client, type ClusterMembers } from '@zkl/client-sdk';
import { requireClusterSize } from './cluster-size.ts';
import { withClusterLock } from './state/cluster-lock.ts';
import type { ClusterState } from './state/cluster-state.ts';
import { serverTlsFilesOf, withTls, type ClusterTls } from './config/cluster-tls.ts';
import { ClusterError } from './errors.ts';
import { newestList, voterIdsOf } from './members/newest-member-list.ts';
import type { MemberStatus } from './members/member-status.ts';
import { newMember, type ClusterMember } from './members/cluster-member-args.ts';
import { findFreePorts, isPortFree } from './free-ports.ts';
import { waitUntil, type WaitingOptions } from './wait-until.ts';

/** The feature level from which the member list can change. */
const LEVEL_OF_MEMBERS = 3;
const RESIZE_LOCK = 'resize.lock';

/** Options of `ProcessCluster.resize`. `timeoutMs` applies to each step; default 60,000. */
export interface ResizeOptions extends WaitingOptions {
  /** Called before each step, with a description for the user. */
  readonly onStep?: ((text: string) => void) | undefined;
}

/** The result of a resize. */
export interface Resized {
  readonly added: readonly number[];
  readonly removed: readonly number[];
  /** The member list, as the leader reports it. */
  readonly memberList: ClusterMembers;
}

/** The part of `ProcessCluster` that a resize uses. */
interface Servers {
  readonly endpoints: readonly string[];
  readonly tls: ClusterTls | undefined;
  member(id: number): ClusterMember;
  status(): Promise<MemberStatus[]>;
  spawn(ids?: readonly number[]): Promise<void>;
  serving(ids: readonly number[] | undefined, options: WaitingOptions): Promise<MemberStatus[]>;
  leader(options: WaitingOptions): Promise<unknown>;
  restart(id: number, options: WaitingOptions): Promise<unknown>;
  stop(options?: { readonly ids: readonly number[] }): Promise<unknown>;
  close(): Promise<void>;
}

/** See `ProcessCluster.resize`. */
export async function resizeCluster(
  cluster: Servers,
  state: ClusterState,
  size: number,
  options: ResizeOptions,
): Promise<Resized> {
  requireClusterSize(size);
  return withClusterLock(state.folder, () => new Resize(cluster, state, options).to(size), RESIZE_LOCK);
}

class Resize {
  readonly #cluster: Servers;
  readonly #state: ClusterState;
  readonly #waiting: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined };
  readonly #onStep: (text: string) => void;

  constructor(cluster: Servers, state: ClusterState, { timeoutMs = 60_000, signal, onStep }: ResizeOptions) {
    this.#cluster = cluster;
    this.#state = state;
    this.#waiting = { timeoutMs, signal };
    this.#onStep = onStep ?? (() => undefined);
  }

  async to(size: number): Promise<Resized> {
    const before = (await this.#state.refresh()).members.map(({ id }) => id);
    this.#state.requireOwn();
    const [staying, removed] = [before.slice(0, size), before.slice(size)];
    await this.#startQuorum(staying);
    await using client = createClient({ endpoints: this.#cluster.endpoints, tls: this.#cluster.tls });
    if (size !== before.length) await this.#raiseLevel(client);
    await this.#rejoin(staying);
    if (removed.length > 0) await this.#remove(client, removed);
    const added = await this.#add(size - staying.length);
    const memberList = await this.#untilSettled();
    await this.#state.replace(async (file) => ({
      ...file,
      members: file.members.map(({ isJoining: _, ...member }) => member),
    }));
    return { added, removed, memberList };
  }

  /** Starts the servers that stay. Those that leave are started only if the quorum needs them. */
  async #startQuorum(staying: readonly number[]): Promise<void> {
    const statuses = await this.#cluster.status();
    const down = statuses.filter(({ process }) => process !== 'running').map(({ id }) => id);
    const list = newestList(statuses);
    const voters = list === undefined ? statuses.map(({ id }) => id) : voterIdsOf(list);
    const absent = voters.filter((id) => down.includes(id) && !staying.includes(id));
    const wanted =
      list === undefined || absent.length * 2 >= voters.length ? down : down.filter((id) => staying.includes(id));
    if (wanted.length > 0) {
      this.#onStep(`starting server ${wanted.join(', ')}`);
      await this.#cluster.spawn(wanted);
      await this.#cluster.serving(wanted, this.#waiting);
    }
    await this.#cluster.leader(this.#waiting);
  }

  async #raiseLevel(client: Client): Promise<void> {
    const { level, plan } = await client.cluster.level(this.#waiting);
    if (level >= LEVEL_OF_MEMBERS) return;
    if (plan === 'hold') {
      const what = `a resize needs feature level ${LEVEL_OF_MEMBERS}, and the cluster is held at level ${level}`;
      throw new ClusterError('INVALID_OPTION', what, 'Run `zkl level --now`, then resize again.');
    }
    this.#onStep(`raising the feature level to ${LEVEL_OF_MEMBERS}; earlier releases cannot open the data afterwards`);
    // The level rises only while all members run.
    await this.#cluster.spawn();
    await client.cluster.planLevel('now', this.#waiting);
    const hasRisen = async (): Promise<true | undefined> =>
      (await client.cluster.level(this.#waiting)).level >= LEVEL_OF_MEMBERS || undefined;
    await waitUntil(hasRisen, { what: 'the feature level to rise', intervalMs: 50, ...this.#waiting });
  }

  /** A server asks for its membership only when it starts, so one that was removed is restarted. */
  async #rejoin(staying: readonly number[]): Promise<void> {
    const listed = newestList(await this.#cluster.status())?.members.map(({ serverId }) => serverId) ?? staying;
    for (const id of staying.filter((each) => !listed.includes(each))) {
      this.#onStep(`restarting server ${id}, which is not a member`);
      await this.#cluster.restart(id, this.#waiting);
    }
  }

  async #remove(client: Client, ids: readonly number[]): Promise<void> {
    this.#onStep(`removing server ${ids.join(', ')}`);
    await this.#state.replace(async (file) => ({ ...file, isResized: true }));
    await client.cluster.removeMembers(ids, this.#waiting);
    await this.#cluster.stop({ ids });
    // A server that had just been started may have asked for its membership after the removal.
    await client.cluster.removeMembers(ids, this.#waiting);
    for (const id of ids) {
      const { dataFolder, logFile } = this.#cluster.member(id);
      const files = [
        dataFolder,
        logFile,
        `${logFile}.1`,
        ...serverTlsFilesOf(this.#state.folder, this.#state.file, id),
      ];
      await Promise.all(files.map((path) => rm(path, { recursive: true, force: true })));
    }
    await this.#state.replace(async (file) => ({
      ...file,
      members: file.members.filter(({ id }) => !ids.includes(id)),
    }));
  }

  async #add(count: number): Promise<number[]> {
    if (count === 0) return [];
    // The member list may also have servers that were started by hand.
    const listed = newestList(await this.#cluster.status())?.members.map(({ serverId }) => serverId) ?? [];
    const { members } = this.#state.file;
    const firstId = Math.max(...listed, ...members.map(({ id }) => id)) + 1;
    const ports = members.map(({ port }) => port);
    const { host } = members[0]!;
    const added = (await nextPorts(host, ports, count)).map((port, at) => newMember(firstId + at, host, port));
    const ids = added.map(({ id }) => id);
    this.#onStep(`adding server ${ids.join(', ')}`);
    await this.#state.replace(async (file) => {
      const joining = added.map((member) => ({ ...member, isJoining: true as const }));
      const grown = { ...file, isResized: true as const, members: [...file.members, ...joining] };
      return file.tls === undefined ? grown : withTls(this.#state.folder, grown, false);
    });
    // The next status request creates a client that keeps connections to the new servers too.
    await this.#cluster.close();
    await this.#cluster.spawn(ids);
    return ids;
  }

  /** Waits until all servers serve and count, and no promotion is left to make. */
  async #untilSettled(): Promise<ClusterMembers> {
    const ids = (await this.#cluster.serving(undefined, this.#waiting)).map(({ id }) => id);
    const look = async (): Promise<ClusterMembers | undefined> => {
      const statuses = await this.#cluster.status();
      const list = statuses.find(({ status }) => status?.role === 'leading' && status.serving)?.memberList;
      if (list === undefined || list.changing) return undefined;
      const own = list.members.filter(({ serverId, health }) => ids.includes(serverId) && health?.counts !== false);
      const waiting = own.filter(({ role, wantsVote }) => role === 'observer' && wantsVote).length;
      // Observers are promoted only where that makes the number of voters odd.
      const isPromotionDue = waiting > voterIdsOf(list).length % 2;
      const isKnownToAll = statuses.every(({ memberList }) => memberList?.membersZxid === list.membersZxid);
      return own.length === ids.length && !isPromotionDue && isKnownToAll ? list : undefined;
    };
    return waitUntil(look, { what: 'the new servers to become voters', intervalMs: 50, ...this.#waiting });
  }
}

/** The ports that follow the cluster's highest one if they are free, otherwise any free ports. */
async function nextPorts(host: string, used: readonly number[], count: number): Promise<number[]> {
  const next = Array.from({ length: count }, (_, at) => Math.max(...used) + 1 + at);
  const free = await Promise.all(next.map(async (port) => port <= 65_535 && isPortFree(host, port)));
  return free.every(Boolean) ? next : findFreePorts(host, count, used);
}
