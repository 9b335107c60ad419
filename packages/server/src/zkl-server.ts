import type { Client } from '@zkl/client-sdk';
import type { ServerStatus } from './api/services/cluster-service.ts';
import type { ApplicationLogger } from './base/logging/application-logger.ts';
import type { ServerError } from './base/errors/server-error.ts';
import { EmbeddedClients, type EmbeddedClientOptions } from './embedded/embedded-clients.ts';
import type { ServerBackend } from './embedded/server-backend.ts';
import type { MemberAddress } from './options/parse-member-addresses.ts';
import type { ResyncOptions } from './replica/resync.ts';
import { checkSetupArguments } from './base/reject-misplaced-arguments.ts';

/** Options of `ZklServer.stop`. */
export interface StopOptions {
  /**
   * True (the default): a voter first transfers its vote if an observer can take it, a leader
   * transfers its leadership, and pending requests finish. Each step gets up to
   * `timing.shutdownGraceMs`. False: connections and requests are dropped at once, as if the
   * process were killed. Acknowledged writes are safe either way.
   */
  readonly graceful?: boolean;
}

/** A running server, created by `createServer`. Stop it with `stop` or with `await using`. */
export class ZklServer implements AsyncDisposable {
  readonly #backend: ServerBackend;
  readonly #onStop: (() => void) | undefined;
  readonly #clientLogger: ApplicationLogger | undefined;
  /** They stay in the application, so that one that hangs loses its locks with either back end. */
  readonly #clients = new EmbeddedClients();
  #stopping: Promise<void> | undefined;

  private constructor(backend: ServerBackend, clientLogger?: ApplicationLogger, onStop?: () => void) {
    this.#backend = backend;
    this.#clientLogger = clientLogger;
    this.#onStop = onStop;
    // The back end logs an error of this stop.
    backend.failed.then(() => this.stop({ graceful: false })).catch(() => undefined);
  }

  /** @internal */
  static of(backend: ServerBackend, clientLogger?: ApplicationLogger, onStop?: () => void): ZklServer {
    return new ZklServer(backend, clientLogger, onStop);
  }

  /** The listening address, with the real port if port 0 was configured. */
  get address(): MemberAddress {
    return this.#backend.address;
  }

  /** Where health and metrics are served, with the real port; undefined without `adminAddress`. */
  get adminAddress(): MemberAddress | undefined {
    return this.#backend.adminAddress;
  }

  /** The number of open connections, from clients and from peers. */
  get connections(): number {
    return this.#backend.connections;
  }

  /**
   * Resolves when the server first serves requests and, if it is a voter, counts towards a quorum.
   * Before a server that has joined replaces another, also wait for `status().ready`. Rejects with
   * a {@link ServerError} if the server stops first.
   */
  get ready(): Promise<void> {
    return this.#backend.ready;
  }

  /**
   * Resolves with the error if the server stops because of a failure; it no longer serves by then.
   * Never rejects, and stays pending while the server is healthy.
   */
  get failed(): Promise<ServerError> {
    return this.#backend.failed;
  }

  /**
   * Creates a client of this server's cluster. It knows the members' addresses, and trusts the
   * server's CA if TLS is on. A policy applies to it as to any client, so pass `credentials` then.
   * `stop` closes it first, which releases its locks and leaderships. Its default `logger` is the
   * one given to `createServer`, unless that is `false`.
   */
  async client(options: EmbeddedClientOptions = {}): Promise<Client> {
    checkSetupArguments('client(options)', options, arguments[1]);
    const { logger = this.#clientLogger } = options;
    return this.#clients.create(this.#backend.options, this.address, this.#backend.members, { ...options, logger });
  }

  /** Returns the server's status. With `childProcess` it is a copy, renewed every 100 ms. */
  status(): ServerStatus {
    return this.#backend.status();
  }

  /**
   * Reloads certificates, secrets and the policy now, instead of at the next check (every 10 s).
   * Resolves when the changes are in effect. If a file is invalid, its previous content stays in
   * effect and the log event `reload_failed` gives the reason.
   */
  reload(): Promise<void> {
    return this.#backend.reload();
  }

  /**
   * Expires a session as if it had timed out, which deletes its ephemeral znodes. Only the leader
   * can do this: resolves with false if this server is not the leader, or loses leadership first.
   */
  expireSession(sessionId: bigint): Promise<boolean> {
    return this.#backend.expireSession(sessionId);
  }

  /**
   * Removes this server from its cluster, and resolves when that is committed. The server then
   * rejects clients, and should be stopped. It joins again if it is restarted.
   *
   * @throws {@link LeaveError} if the removal is not confirmed within `timing.requestTimeoutMs`.
   */
  leave(): Promise<void> {
    return this.#backend.leave();
  }

  /**
   * Stops all layers behind the port and starts them again from the data directory, so that the
   * server synchronizes with the leader. Clients use other servers in the meantime. Never rejects:
   * if the restart fails, the server stops and `failed` resolves.
   *
   * @internal
   */
  async resync(options: ResyncOptions): Promise<void> {
    checkSetupArguments('resync(options)', options, arguments[1]);
    return this.#backend.resync(options);
  }

  /**
   * Stops the server. Resolves when all sockets are closed and the data directory is unlocked.
   * Repeated calls return the same promise, and the options of the first call apply.
   *
   * Inside a function that a recipe runs on `server.client()`, it resolves once the other such
   * functions have finished, and the server stops after this one has returned.
   */
  stop(options: StopOptions = {}): Promise<void> {
    this.#stopping ??= this.#stop(options.graceful ?? true);
    if (options.graceful === false || !this.#clients.isCallerRunning) return this.#stopping;
    return Promise.race([this.#stopping, this.#clients.close()]).then(() => undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #stop(graceful: boolean): Promise<void> {
    this.#onStop?.();
    const drained = this.#clients.close()?.then(() => this.#clients.closed());
    return this.#backend.stop(graceful, graceful ? drained : undefined);
  }
}
