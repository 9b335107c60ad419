import type { ServerConnection } from './server-connection.ts';

/** How long a connection that the server had no space for is avoided, in milliseconds. */
const REFUSED_FOR_MS = 10_000;

export type Traffic = 'data' | 'sessions';

/**
 * Keeps a client's sessions and its data on separate connections to a server. Socket buffers can
 * hold more data than a slow link delivers in a session timeout, and heartbeats, lock grants and
 * releases must not wait behind them.
 */
export class ConnectionPair {
  readonly #first: ServerConnection;
  readonly #second: ServerConnection;
  /** The kind that comes first takes the first connection, so one kind alone needs no second. */
  #firstTraffic: Traffic | undefined;
  readonly #refusedAtMs = new Map<ServerConnection, number>();

  constructor(first: ServerConnection, second: ServerConnection) {
    this.#first = first;
    this.#second = second;
    first.other = second;
    second.other = first;
  }

  /** @param traffic - Undefined for a small request that is not worth a connection. */
  connectionFor(traffic: Traffic | undefined): ServerConnection {
    const own = traffic === undefined || (this.#firstTraffic ??= traffic) === traffic ? this.#first : this.#second;
    return this.#substituteFor(own) ?? own;
  }

  /** Records a refusal. Returns true if the request should be repeated on the other connection. */
  onRefused(connection: ServerConnection, code: string | undefined): boolean {
    if (code !== 'TOO_MANY_CONNECTIONS') return false;
    this.#refusedAtMs.set(connection, performance.now());
    return this.#substituteFor(connection) !== undefined;
  }

  #substituteFor(connection: ServerConnection): ServerConnection | undefined {
    const other = connection.other!;
    return this.#isRefused(connection) && other.lastResponseAtMs > 0 && !this.#isRefused(other) ? other : undefined;
  }

  #isRefused(connection: ServerConnection): boolean {
    const atMs = this.#refusedAtMs.get(connection) ?? -Infinity;
    return performance.now() < atMs + REFUSED_FOR_MS && connection.answeredAtMs <= atMs;
  }
}
