import type { Channel, ChannelTarget, OpenChannel } from '../../transport/channel/channel.js';
import { backoffMs } from '../../base/backoff.js';
import type { EndpointAddress } from '../../base/options/endpoint-address.js';

/**
 * How long the verification of a server without a cluster UUID stays valid after its last response,
 * in milliseconds.
 */
const NAME_HOLDS_MS = 1_000;

/** One server address, with its connection and its recent health. */
export class Endpoint {
  readonly address: string;
  readonly url: string;
  /** The address was discovered, not configured. From this client it may lead to something else. */
  readonly isTold: boolean;
  /** An SRV name, which may resolve to a different server for each connection. */
  readonly isClusterName: boolean;
  readonly #open: OpenChannel;
  readonly #messageBytesMax: number;
  #channel: Channel | undefined;
  #side: { readonly channel: Channel; borrowers: number } | undefined;
  #serverId: number | undefined;
  #shared = false;
  /** When the last response to any request arrived, on the `performance.now()` clock. */
  #answeredAtMs = 0;
  #failures = 0;
  #retryAtMs = 0;
  #avoidedUntilMs = 0;
  #proof: 'none' | 'byName' | 'byHistory' = 'none';

  constructor(
    where: EndpointAddress,
    open: OpenChannel,
    messageBytesMax: ChannelTarget['messageBytesMax'],
    isTold = false,
  ) {
    this.address = where.address;
    this.url = where.url;
    this.isTold = isTold;
    this.isClusterName = where.isClusterName === true;
    this.#open = open;
    this.#messageBytesMax = messageBytesMax;
  }

  /**
   * The id of the server at this address. Undefined if unknown, or if several servers respond here,
   * as behind a load balancer.
   */
  get serverId(): number | undefined {
    return this.#shared || this.isClusterName ? undefined : this.#serverId;
  }

  /** When the endpoint may be retried, on the `performance.now()` clock; 0 if it is healthy. */
  get retryAtMs(): number {
    return this.#retryAtMs;
  }

  /**
   * Whether the endpoint is known to belong to the client's cluster. Configured endpoints are
   * assumed to until they report otherwise.
   */
  get isProven(): boolean {
    if (!this.isTold || this.#proof === 'byHistory') return true;
    return this.#proof === 'byName' && this.answeredSince(performance.now() - NAME_HOLDS_MS);
  }

  /** A different cluster was found at this address recently. */
  get isAvoided(): boolean {
    return performance.now() < this.#avoidedUntilMs;
  }

  get channel(): Channel {
    this.#channel ??= this.#openChannel();
    return this.#channel;
  }

  /** A second connection, for calls that must not wait behind the data on the first. */
  borrowSideChannel(): Channel {
    this.#side ??= { channel: this.#openChannel(), borrowers: 0 };
    this.#side.borrowers += 1;
    return this.#side.channel;
  }

  /** Closes the second connection once all its borrowers have returned it. */
  returnSideChannel(): void {
    if (this.#side === undefined || --this.#side.borrowers > 0) return;
    this.#side.channel.close();
    this.#side = undefined;
  }

  #openChannel(): Channel {
    return this.#open({ url: this.url, messageBytesMax: this.#messageBytesMax });
  }

  /**
   * Whether the server has answered any request since that time, or a large message has made
   * progress. It is then busy and not dead.
   */
  answeredSince(timeMs: number): boolean {
    return this.#answeredAtMs >= timeMs || this.transferredSince(timeMs);
  }

  transferredSince(timeMs: number): boolean {
    return (this.#channel?.transferAtMs ?? 0) >= timeMs;
  }

  /** When the last response or pong arrived, on the `performance.now()` clock. */
  get heardAtMs(): number {
    return Math.max(this.#answeredAtMs, this.#channel?.aliveAtMs ?? 0);
  }

  /** Records that some response arrived, even an error. */
  answered(): void {
    this.#answeredAtMs = performance.now();
  }

  healthyAt(nowMs: number): boolean {
    return nowMs >= this.#retryAtMs;
  }

  learnServerId(serverId: number): void {
    if (this.#serverId !== undefined && this.#serverId !== serverId) this.#shared = true;
    this.#serverId = serverId;
  }

  succeeded(): void {
    this.#failures = 0;
    this.#retryAtMs = 0;
  }

  /**
   * Records a lost request or an invalid response. Further failures during the backoff are not
   * counted, so one broken connection counts once however many requests it carried.
   *
   * @param leastMs - The minimum time to avoid this endpoint while others are available. Default:
   *   0.
   */
  failed(leastMs = 0): void {
    const nowMs = performance.now();
    this.#proof = 'none';
    if (nowMs < this.#retryAtMs) return;
    this.#failures += 1;
    this.#retryAtMs = nowMs + Math.max(leastMs, backoffMs(this.#failures));
  }

  /**
   * Records that the endpoint belongs to the client's cluster.
   *
   * @param byHistory - The server has a cluster UUID, so it rejects requests for other clusters
   *   itself, and the verification does not expire.
   */
  proved(byHistory: boolean): void {
    this.#proof = byHistory ? 'byHistory' : 'byName';
    this.#avoidedUntilMs = 0;
    this.answered();
  }

  /** Avoids the endpoint for `ms` milliseconds, because a different cluster was found there. */
  avoid(ms: number): void {
    this.#avoidedUntilMs = performance.now() + ms;
    this.#retryAtMs = this.#avoidedUntilMs;
    this.#proof = 'none';
    // A discovered endpoint keeps the id from the member list. A configured one must learn it
    // again.
    if (!this.isTold) this.#serverId = undefined;
  }

  /** Forgets what was learned about the endpoint, after a switch to a new cluster UUID. */
  resetForNewCluster(): void {
    this.succeeded();
    this.#avoidedUntilMs = 0;
    this.forgetServerId();
  }

  forgetServerId(): void {
    this.#serverId = undefined;
    this.#shared = false;
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
