import type { MemberEndpoint } from '@zkl/protocol/lean';
import type { ChannelTarget, OpenChannel } from '../../transport/channel/channel.ts';
import { parseEndpoint, type EndpointAddress } from '../../base/options/endpoint-address.ts';
import type { ConnectionPair } from './connection-pair.ts';
import { Endpoint } from './endpoint.ts';
import { LeaderPreference } from './leader-preference.ts';

/** The maximum number of discovered servers, in addition to the configured endpoints. */
const MEMBERS_MAX = 64;

/**
 * The destination of a request: the leader, any server, or a specific one. Every server accepts
 * every request, but going to the leader saves a hop.
 */
export type Route =
  | { readonly kind: 'leader' }
  | { readonly kind: 'any' }
  | { readonly kind: 'server'; readonly serverId: number };

/** What a reply says about the cluster. */
export interface ClusterView {
  readonly serverId: number;
  /** 0 if the server knows of no leader. */
  readonly leaderId: number;
  readonly epoch: number;
  /** The zxid of the server's member list. */
  readonly membersZxid?: bigint;
  /** That list, if the server has sent it unasked. */
  readonly sentMembers?: readonly ListedMember[] | undefined;
}

type ListedMember = Pick<MemberEndpoint, 'serverId' | 'address'>;

export interface RouterOptions extends Pick<ChannelTarget, 'messageBytesMax'> {
  readonly endpoints: readonly EndpointAddress[];
  readonly open: OpenChannel;
  readonly ConnectionPair?: typeof ConnectionPair | undefined;
  readonly leaderAfterCalls: number;
}

/**
 * Tracks the servers, their health and the leader, and chooses the server for each request. It
 * performs no I/O.
 */
export class Router {
  /** Called after a server has refused a request. */
  onRefused: ((endpoint: Endpoint) => void) | undefined;
  readonly preference: LeaderPreference;
  readonly #options: RouterOptions;
  /** The protocol for addresses without a scheme. */
  readonly protocol: 'http:' | 'https:';
  readonly #seeds: readonly Endpoint[];
  #endpoints: readonly Endpoint[];
  /** The endpoints, configured or discovered, that the last member list named. */
  #listed: readonly Endpoint[] = [];
  /** The zxid of that member list; 0 if the members have never changed. */
  membersZxid = 0n;
  /**
   * The server for requests that any server can take. It is chosen at random, and kept while it is
   * healthy.
   */
  #home: Endpoint | undefined;
  #leaderId = 0;
  #epoch = 0;

  constructor(options: RouterOptions) {
    this.#options = options;
    this.protocol = options.endpoints[0]?.url.startsWith('https:') === true ? 'https:' : 'http:';
    this.preference = new LeaderPreference(options.leaderAfterCalls);
    this.#seeds = shuffled(options.endpoints).map((where) => this.openEndpoint(where));
    this.#endpoints = this.#seeds;
  }

  /** The configured endpoints, followed by the discovered ones. */
  get endpoints(): readonly Endpoint[] {
    return this.#endpoints;
  }

  /** The endpoints that the application configured. */
  get own(): readonly Endpoint[] {
    return this.#seeds;
  }

  /** The id of the last known leader; 0 if none is known. */
  get leaderId(): number {
    return this.#leaderId;
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** @param isTold - The endpoint was discovered, not configured. */
  openEndpoint(where: EndpointAddress, isTold = false): Endpoint {
    return new Endpoint(where, this.#options.open, this.#options.messageBytesMax, isTold, this.#options.ConnectionPair);
  }

  /**
   * The endpoint of a server. A configured endpoint is preferred, because a discovered one may be
   * unreachable from this client.
   */
  byServerId(serverId: number): Endpoint | undefined {
    return this.endpoints.find((endpoint) => endpoint.serverId === serverId);
  }

  /** Whether the known leader is healthy and is a different server from `endpoint`. */
  isLedByOtherThan(endpoint: Endpoint): boolean {
    const leader = this.#leaderId === 0 ? undefined : this.byServerId(this.#leaderId);
    return leader !== undefined && leader !== endpoint && leader.healthyAt(performance.now());
  }

  /** A random healthy server other than `endpoint`. */
  otherThan(endpoint: Endpoint): Endpoint | undefined {
    const nowMs = performance.now();
    const others = this.endpoints.filter((other) => other !== endpoint && other.healthyAt(nowMs));
    return others[Math.floor(Math.random() * others.length)];
  }

  /**
   * Chooses the server for a request.
   *
   * @param tried - The endpoints that have already failed in this round.
   * @returns Undefined if none is left, in which case the caller should back off.
   */
  pick(route: Route, tried: ReadonlySet<Endpoint>): Endpoint | undefined {
    if (route.kind === 'server') {
      const endpoint = this.byServerId(route.serverId);
      return endpoint === undefined || tried.has(endpoint) ? undefined : endpoint;
    }
    const nowMs = performance.now();
    const usable = (endpoint: Endpoint | undefined): endpoint is Endpoint =>
      endpoint !== undefined && endpoint.healthyAt(nowMs) && !tried.has(endpoint);
    const leader = route.kind === 'leader' && this.#leaderId !== 0 ? this.byServerId(this.#leaderId) : undefined;
    if (usable(leader)) return leader;
    if (usable(this.#home)) return this.#home;
    const next = this.endpoints.find(usable);
    if (next !== undefined) {
      this.#home = next;
      return next;
    }
    // No server is healthy. After a backoff, try the one whose retry time comes first.
    return tried.size > 0 ? undefined : this.#leastUnwell();
  }

  /** Records the server id, epoch and leader that a server reported. */
  learn(endpoint: Endpoint, view: ClusterView): void {
    if (view.serverId !== 0) endpoint.learnServerId(view.serverId);
    if (view.epoch < this.#epoch) return;
    if (view.epoch > this.#epoch) this.preference.onNewEpoch();
    this.#epoch = view.epoch;
    if (view.leaderId !== 0) this.#leaderId = view.leaderId;
  }

  /**
   * Records that a server cannot serve now.
   *
   * @param leaderId - The leader according to that server; 0 if it knows of none.
   */
  refused(endpoint: Endpoint, leaderId: number): void {
    this.#distrust(endpoint);
    const isOther = leaderId !== 0 && leaderId !== endpoint.serverId;
    if (isOther && this.byServerId(leaderId)?.healthyAt(performance.now()) !== false) this.#leaderId = leaderId;
    this.onRefused?.(endpoint);
  }

  /** Records that a server was unreachable, timed out, or sent an invalid response. */
  failed(endpoint: Endpoint, leastMs?: number): void {
    endpoint.failed(leastMs);
    this.#distrust(endpoint);
  }

  /**
   * Updates the discovered endpoints from a member list, and closes those no longer listed. An
   * older list is ignored: a lagging or removed server may name only servers that are gone.
   */
  learnMembers({ members, membersZxid }: { members: readonly ListedMember[]; membersZxid: bigint }): void {
    if (membersZxid < this.membersZxid) return;
    // A server may have moved, and another may have taken over its address.
    if (membersZxid > this.membersZxid) for (const endpoint of this.#listed) endpoint.forgetServerId();
    this.membersZxid = membersZxid;
    const listed: Endpoint[] = [];
    for (const member of members.slice(0, MEMBERS_MAX)) {
      const where = parseEndpoint(member.address, this.protocol);
      if (where === undefined || member.serverId === 0) continue;
      const endpoint = this.endpoints.find(({ url }) => url === where.url) ?? this.openEndpoint(where, true);
      endpoint.learnServerId(member.serverId);
      if (endpoint.serverId === member.serverId) listed.push(endpoint);
    }
    const dropped = this.endpoints.filter((endpoint) => endpoint.isTold && !listed.includes(endpoint));
    this.#listed = listed;
    this.#endpoints = [...this.#seeds, ...listed.filter(({ isTold }) => isTold)];
    if (this.#home !== undefined && !this.endpoints.includes(this.#home)) this.#home = undefined;
    // Closing fails the requests in flight, and their retries must not choose a dropped endpoint.
    for (const endpoint of dropped) endpoint.close();
  }

  /** Forgets everything learned about the cluster, after a switch to a new cluster UUID. */
  resetForNewCluster(): void {
    this.membersZxid = 0n;
    this.learnMembers({ members: [], membersZxid: 0n });
    this.#leaderId = 0;
    this.#epoch = 0;
    this.#home = undefined;
    for (const endpoint of this.#seeds) endpoint.resetForNewCluster();
  }

  close(): void {
    for (const endpoint of this.endpoints) endpoint.close();
  }

  #distrust(endpoint: Endpoint): void {
    if (this.#home === endpoint) this.#home = undefined;
    if (endpoint.serverId === this.#leaderId) this.#leaderId = 0;
  }

  #leastUnwell(): Endpoint | undefined {
    let least: Endpoint | undefined;
    for (const endpoint of this.endpoints) {
      if (least === undefined || endpoint.retryAtMs < least.retryAtMs) least = endpoint;
    }
    return least;
  }
}

/** Returns a shuffled copy, so that clients with the same list do not all start on one server. */
function shuffled<T>(items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, key: Math.random() }))
    .sort((a, b) => a.key - b.key)
    .map(({ item }) => item);
}
