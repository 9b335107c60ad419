import type { Endpoint } from './endpoint.ts';
import type { ClusterUuids } from './cluster-uuids.ts';
import type { ClusterView, Router } from './router.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';

/** The delay between learning of an election and fetching the members, in milliseconds. */
const AFTER_ELECTION_MS = 2_000;
/** The minimum time between two requests for the member list, in milliseconds. */
const PAUSE_MS = 250;
/** The longest delay before such a request is repeated without a new reply, in milliseconds. */
const RETRY_MAX_MS = 60_000;
/** How long to wait for a server to name the leader before asking another, in milliseconds. */
const ASK_TIMEOUT_MS = 400;

/**
 * Keeps the members' addresses up to date. It fetches them after the first reply, when a reply
 * names a leader with an unknown address or a newer member list, when the cluster UUID changes, and
 * some time after an election. It runs in the background, so it never delays or fails a call.
 */
export class Discovery {
  readonly #router: Router;
  readonly #clusterUuids: ClusterUuids;
  /** The epoch in which the members were last fetched; -1 before the first time. */
  #epoch = -1;
  /** The number of cluster UUID switches at that time. */
  #changes = 0;
  /** The request that is scheduled after an election, and the server that responded last. */
  #scheduled: { readonly timer: ReturnType<typeof setTimeout>; endpoint: Endpoint } | undefined;
  #isListing = false;
  #retry: ReturnType<typeof setTimeout> | undefined;
  /** The callbacks that wait for the pending {@link Discovery.askAnother}. */
  #asking: Set<() => void> | undefined;
  #nextAtMs = 0;
  #closed = false;

  constructor(router: Router, clusterUuids: ClusterUuids) {
    this.#router = router;
    this.#clusterUuids = clusterUuids;
  }

  /** Adopts the member list that a stream has delivered, or else fetches it if necessary. */
  afterView(endpoint: Endpoint, { sentMembers: members = [], membersZxid = 0n }: ClusterView): void {
    if (members.length === 0 || membersZxid <= this.#router.membersZxid) return this.afterReply(endpoint, membersZxid);
    // Adopting the list may close the very stream whose message is still being processed.
    queueMicrotask(() => {
      if (!this.#closed) this.#router.learnMembers({ members, membersZxid });
    });
  }

  /**
   * Fetches the members from a server that has just responded, if they are out of date.
   *
   * @param membersZxid - The zxid of that server's member list.
   */
  afterReply(endpoint: Endpoint, membersZxid = 0n, retryMs = PAUSE_MS): void {
    const { leaderId, epoch } = this.#router;
    const isBehind = membersZxid > this.#router.membersZxid;
    const leaderUnknown = leaderId !== 0 && this.#router.byServerId(leaderId) === undefined;
    const isFirst = this.#epoch === -1 || this.#changes !== this.#clusterUuids.changes;
    const isUrgent = isFirst || leaderUnknown || isBehind;
    if (this.#closed || (!isUrgent && this.#epoch === epoch)) return;
    if (!isUrgent) return this.#listLater(endpoint);
    if (!this.#isListing && performance.now() >= this.#nextAtMs) void this.#list(endpoint, epoch);
    if (!isBehind || retryMs > RETRY_MAX_MS) return;
    // A stream announces a new member list only once, so an idle client cannot wait for the next
    // reply if this request is skipped or fails.
    clearTimeout(this.#retry);
    this.#retry = backgroundTimeout(() => {
      if (this.#router.endpoints.includes(endpoint)) this.afterReply(endpoint, membersZxid, 2 * retryMs);
    }, retryMs);
  }

  /**
   * Asks a server other than the silent one who the leader is. Concurrent callers share one
   * request.
   *
   * @param onTold - Called once the router has the response. Not called if the request fails.
   */
  askAnother(silent: Endpoint, onTold: () => void): void {
    if (this.#asking !== undefined) {
      this.#asking.add(onTold);
      return;
    }
    const endpoint = this.#router.otherThan(silent);
    if (this.#closed || endpoint === undefined) return;
    const told = new Set([onTold]);
    this.#asking = told;
    void this.#clusterUuids.ask(endpoint, ASK_TIMEOUT_MS).then((result) => {
      this.#asking = undefined;
      if (this.#closed || result.kind !== 'answer') return;
      endpoint.first.answered();
      if (!this.#clusterUuids.admits(endpoint, result.message)) return;
      this.#router.learn(endpoint, result.message);
      for (const tell of told) tell();
    });
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#retry);
    clearTimeout(this.#scheduled?.timer);
  }

  /**
   * All clients learn of an election at once, when the cluster is busiest. Addresses rarely change
   * with it, but a restart with other `--members` shows in no other way. A timer is needed because
   * a client that only watches gets no further reply.
   */
  #listLater(endpoint: Endpoint): void {
    if (this.#scheduled !== undefined) {
      this.#scheduled.endpoint = endpoint;
      return;
    }
    const timer = backgroundTimeout(() => {
      this.#scheduled = undefined;
      const { epoch, endpoints } = this.#router;
      if (this.#epoch !== epoch && endpoints.includes(scheduled.endpoint)) void this.#list(scheduled.endpoint, epoch);
    }, AFTER_ELECTION_MS);
    const scheduled = (this.#scheduled = { timer, endpoint });
  }

  async #list(endpoint: Endpoint, epoch: number): Promise<void> {
    this.#nextAtMs = performance.now() + PAUSE_MS;
    this.#isListing = true;
    const result = await this.#clusterUuids.ask(endpoint);
    this.#isListing = false;
    if (this.#closed || result.kind !== 'answer' || !this.#clusterUuids.admits(endpoint, result.message)) return;
    this.#epoch = epoch;
    this.#changes = this.#clusterUuids.changes;
    this.#router.learnMembers(result.message);
    this.#router.learn(endpoint, result.message);
    if (!this.#router.preference.prefersLeader) return;
    // Verify the leader's address now, so that the next stream or call can use it without delay.
    const leader = this.#router.byServerId(this.#router.leaderId);
    if (leader !== undefined && !leader.isAvoided) this.#clusterUuids.vouchesFor(leader);
  }
}
