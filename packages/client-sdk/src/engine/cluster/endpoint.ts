import type { ChannelTarget, OpenChannel } from '../../transport/channel/channel.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { EndpointAddress } from '../../base/options/endpoint-address.ts';
import type { ConnectionPair, Traffic } from './connection-pair.ts';
import { ServerConnection } from './server-connection.ts';

/**
 * How long the verification of a server without a cluster UUID stays valid after its last response,
 * in milliseconds.
 */
const NAME_HOLDS_MS = 1_000;

/** One server address, with its connections and its recent health. */
export class Endpoint {
  readonly address: string;
  readonly url: string;
  /** The address was discovered, not configured. From this client it may lead to something else. */
  readonly isTold: boolean;
  /** An SRV name, which may resolve to a different server for each connection. */
  readonly isClusterName: boolean;
  readonly first: ServerConnection;
  /** Undefined in browsers, which manage their connections themselves. */
  readonly pair: ConnectionPair | undefined;
  #serverId: number | undefined;
  #shared = false;
  #failures = 0;
  #retryAtMs = 0;
  #avoidedUntilMs = 0;
  #proof: 'none' | 'byName' | 'byHistory' = 'none';

  constructor(
    where: EndpointAddress,
    open: OpenChannel,
    messageBytesMax: ChannelTarget['messageBytesMax'],
    isTold = false,
    Pair?: typeof ConnectionPair,
  ) {
    this.address = where.address;
    this.url = where.url;
    this.isTold = isTold;
    this.isClusterName = where.isClusterName === true;
    const openChannel = () => open({ url: where.url, messageBytesMax });
    this.first = new ServerConnection(openChannel);
    this.pair = Pair && new Pair(this.first, new ServerConnection(openChannel));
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
    const sinceMs = performance.now() - NAME_HOLDS_MS;
    return (
      this.#proof === 'byName' &&
      (this.first.answeredSince(sinceMs) || this.first.other?.answeredSince(sinceMs) === true)
    );
  }

  /** A different cluster was found at this address recently. */
  get isAvoided(): boolean {
    return performance.now() < this.#avoidedUntilMs;
  }

  /** See {@link ConnectionPair.connectionFor}. */
  connectionFor(traffic?: Traffic): ServerConnection {
    return this.pair?.connectionFor(traffic) ?? this.first;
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
    this.first.answered();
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
    this.first.close();
    this.first.other?.close();
  }
}
