import { compareZxid, formatZxid, ZXID_ZERO, type NodeStatus } from '@zkl/consensus';
import { LogStoreError } from '@zkl/log-store';
import { AdminPort } from './api/admin/admin-port.js';
import { AccessControl } from './security/auth/access-control.js';
import { ResyncQueue, type ResyncOptions } from './replica/resync.js';
import { deferred } from './base/deferred.js';
import { DirectPort } from './api/direct/direct-port.js';
import { ServerError } from './base/server-error.js';
import { toServerError } from './base/to-server-error.js';
import { WatchedFiles } from './base/watched-files.js';
import type { Logger } from './base/logger.js';
import { doubtfulOptions } from './options/doubtful-options.js';
import { formatAddress, isLoopback, parseAddress, type MemberAddress } from './options/members.js';
import type { ServerOptions } from './options/resolve-options.js';
import { peerSecurityOf } from './peer/peer-security.js';
import { listenOnePort, type OnePort } from './api/port/one-port.js';
import { waitForAddress } from './api/port/wait-for-address.js';
import type { ServerContext } from './server-context.js';
import { ServerRun } from './server-run.js';
import type { ServerStatus } from './api/services/cluster-service.js';
import { zxidFromBigint } from './base/zxid-codec.js';
import { openStoreOf, type ServerDependencies } from './server-dependencies.js';
import { autoAuthorityOf, withAutoCertificates } from './security/tls/auto-certificates.js';
import { ServerTls } from './security/tls/server-tls.js';
import { VERSION } from './base/version.js';

/** Options of `ZklServer.stop`. */
export interface StopOptions {
  /**
   * True (the default): a leader hands over first, and requests that have no answer get one, within
   * `timing.shutdownGraceMs`. False: everything is dropped at once, as when the process is killed.
   * Acknowledged writes are safe either way.
   */
  readonly graceful?: boolean;
}

/**
 * A running server. `createServer` makes it, and `stop` or the end of an `await using` block ends
 * it.
 */
export class ZklServer implements AsyncDisposable {
  readonly #options: ServerOptions;
  readonly #logger: Logger;
  readonly #dependencies: ServerDependencies;
  readonly #ready = deferred<void>();
  readonly #failed = deferred<ServerError>();
  readonly #context: ServerContext;
  /** Set from the start on: nobody has the server before. */
  #run!: ServerRun;
  #port: OnePort | undefined;
  readonly #files: WatchedFiles;
  readonly #tls: ServerTls | undefined;
  #admin: AdminPort | undefined;
  #stopping: Promise<void> | undefined;
  readonly #resyncs = new ResyncQueue((options, onRunEnded) =>
    this.#resync(options, onRunEnded).catch((error: unknown) => this.#onFatal(error)),
  );
  /** Resolves when the first run has started, or has failed to. */
  readonly #started = deferred<void>();

  private constructor(options: ServerOptions, logger: Logger, dependencies: ServerDependencies, files: WatchedFiles) {
    this.#options = options;
    this.#logger = logger;
    this.#dependencies = dependencies;
    this.#files = files;
    this.#tls = options.tls.mode === 'off' ? undefined : new ServerTls(options, logger, files);
    this.#context = {
      options,
      logger,
      dependencies,
      peerSecurity: peerSecurityOf(options, logger, files, this.#tls),
      accessControl: new AccessControl(options, logger, files),
      stateMemory: { verdict: 'unknown' },
      connections: () => this.connections,
      reloads: () => files.states,
      tls: () => ({
        mode: options.tls.mode,
        expiresAtMs: this.#tls?.material.expiresAtMs,
        authorityExpiresAtMs: this.#tls?.material.authorityExpiresAtMs,
        clearText: this.#port?.clearText() ?? { clients: 0, from: [], total: 0 },
      }),
      ownAddress: () => this.address,
      resync: (request) => void this.resync(request),
      onServing: () => this.#ready.resolve(),
      onFatal: (error) => this.#onFatal(error),
    };
  }

  /**
   * As `createServer`, with options that are settled. `dependencies`: the machine's own, but for
   * tests.
   *
   * @internal
   */
  static async start(
    options: ServerOptions,
    logger: Logger,
    dependencies: ServerDependencies = {},
  ): Promise<ZklServer> {
    const bound = logger.child({ serverId: options.serverId, clusterId: options.clusterId });
    for (const { key, doubt } of doubtfulOptions(options)) {
      bound.warn({ event: 'option_doubtful', option: key }, `${key}: ${doubt}`);
    }
    const files = new WatchedFiles(bound, dependencies.reloadEveryMs);
    try {
      const openStore = () => openStoreOf(dependencies, options, bound);
      const complete = options.tls.mode === 'auto' ? await withAutoCertificates(options, openStore) : options;
      const server = new ZklServer(complete, bound, dependencies, files);
      server.#run = await server.#compose();
      await server.#start();
      return server;
    } catch (error) {
      files.stop();
      throw error;
    }
  }

  /** The address that it listens on, with the real port when 0 was asked for. */
  get address(): MemberAddress {
    return this.#port?.address ?? { host: this.#options.host, port: this.#options.port };
  }

  /** Where health and metrics are served, with the real port; undefined without `adminAddress`. */
  get adminAddress(): MemberAddress | undefined {
    return this.#admin?.address;
  }

  /** Number of open connections, of clients and of other servers. */
  get connections(): number {
    return this.#port?.connections ?? 0;
  }

  /**
   * Resolves when the server answers requests for the first time: it is part of a quorum, and has
   * applied what was committed before. Rejects with a {@link ServerError} when it ends before that.
   */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /**
   * Resolves with the reason when the server ends by itself. By then it no longer serves. It never
   * rejects, and stays pending while all is well.
   */
  get failed(): Promise<ServerError> {
    return this.#failed.promise;
  }

  /** Returns the present status of the server. */
  status(): ServerStatus {
    return this.#run.parts.status();
  }

  /**
   * Reads certificates, secrets and the policy again now, as the server does every 10 s by itself.
   * Resolves when what has changed is in force. A file that cannot be used changes nothing: the
   * event `reload_failed` says why.
   */
  reload(): Promise<void> {
    return this.#files.reload();
  }

  /**
   * Ends a session as if its client had been silent for its timeout: its ephemeral znodes go. Only
   * the leader can do that. Resolves with false when this server does not lead, or lost the lead
   * meanwhile.
   */
  expireSession(sessionId: bigint): Promise<boolean> {
    return this.#run.parts.coordination.expireSession(zxidFromBigint(sessionId));
  }

  /**
   * Ends all that runs behind the port, and starts it again: clients go elsewhere meanwhile.
   * Resolves when that is done, and never rejects: a start that fails ends the server, as any
   * failure does.
   *
   * @internal
   */
  resync(options: ResyncOptions): Promise<void> {
    return this.#resyncs.take(options);
  }

  /**
   * Stops. Resolves when every socket is closed and the data folder is free. May be called again;
   * the first call's manner counts.
   */
  stop(options: StopOptions = {}): Promise<void> {
    this.#stopping ??= this.#stop(options.graceful ?? true);
    return this.#stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #compose(): Promise<ServerRun> {
    return ServerRun.compose(this.#context).catch((error: unknown) => {
      throw toServerError(error);
    });
  }

  async #start(): Promise<void> {
    try {
      await this.#openAdmin();
      // The port first: a server that cannot be reached must not take part in an election.
      this.#port = await this.#openAt(this.#options.host, () => this.#listen());
      this.#warnIfUnreachable();
      this.#logStarted(await this.#run.start());
      this.#run.announce();
    } catch (error) {
      const reason = toServerError(error);
      this.#ready.reject(reason);
      const stopped = this.stop({ graceful: false });
      this.#started.resolve();
      await stopped;
      throw reason;
    }
    this.#started.resolve();
  }

  /** Before all that may take long, so that a probe finds the process alive meanwhile. */
  async #openAdmin(): Promise<void> {
    const { adminAddress } = this.#options;
    if (adminAddress === undefined) return;
    const address = parseAddress(adminAddress);
    const admin = (this.#admin = new AdminPort(() => this.#run.parts.api.admin, this.#logger));
    await this.#openAt(address.host, () => admin.listen(address));
  }

  async #openAt<T>(host: string, listen: () => Promise<T>): Promise<T> {
    const { waitForAddress: waits, onAddressWait } = this.#dependencies;
    if (waits !== true) return listen();
    onAddressWait?.(() => this.stop());
    const opened = await waitForAddress(listen, ({ message }) => {
      if (this.#admin !== undefined) this.#admin.obstacle = `This server waits for its address: ${message}.`;
      this.#logger.warn({ event: 'waits_for_address', host }, `${message}; it is tried again each second`);
    });
    if (this.#isStopping()) throw new ServerError('INTERNAL', 'the server was stopped before it listened');
    onAddressWait?.(undefined);
    if (this.#admin !== undefined) this.#admin.obstacle = undefined;
    return opened;
  }

  /** What comes in goes to the run that there is at that moment. */
  #listen(): Promise<OnePort> {
    const { host, port, limits } = this.#options;
    const parts = (): ServerRun['parts'] => this.#run.parts;
    const { readMaxBytes } = parts().api.direct;
    const direct = {
      readMaxBytes,
      accessControl: this.#context.accessControl,
      get services() {
        return parts().api.direct.services;
      },
      get arrivals() {
        return parts().api.direct.arrivals;
      },
    };
    return listenOnePort({
      host,
      port,
      limits: {
        connectionsMax: limits.connectionsMax,
        connectionsPerAddressMax: limits.connectionsPerAddressMax,
        http2StreamsMax: limits.http2StreamsMax,
      },
      listen: this.#dependencies.listen,
      onHttp: (request, response) => parts().api.handleHttp(request, response),
      onHttp2Stream: (stream, headers) => parts().api.handleStream(stream, headers),
      direct: (portLimits) => new DirectPort(direct, portLimits),
      onPeer: (socket, head) => parts().replica.transport.accept(socket, head),
      tls: this.#tls,
      onRefused: (reason, address) => {
        this.#logger.debug({ event: 'connection_refused', reason, address }, 'a connection was closed unserved');
        this.#run.conditions.onRefused(reason);
        parts().measures?.onRefused(reason);
      },
    });
  }

  /**
   * Debian gives a machine's own name the address 127.0.1.1: listening there, no other machine
   * finds it.
   */
  #warnIfUnreachable(): void {
    const { host, serverId } = this.#options;
    const { members } = this.#run.parts.replica.membership;
    const { address } = this;
    const others = [...members].filter(([id]) => id !== serverId).map(([, member]) => member.host);
    if (isLoopback(host) || !isLoopback(address.host) || others.every(isLoopback)) return;
    this.#logger.warn(
      { event: 'unreachable', host, address: formatAddress(address) },
      `${host} is ${address.host} on this machine, which no other machine can reach: set host to 0.0.0.0, or to its address in the network`,
    );
  }

  #logStarted(status: NodeStatus): void {
    const { dataFolder } = this.#options;
    const { members } = this.#run.parts.replica.membership;
    const fresh = compareZxid(status.lastLogged, ZXID_ZERO) === 0;
    const lastLogged = formatZxid(status.lastLogged);
    const address = formatAddress(this.address);
    const found = {
      dataFolder,
      fresh,
      lastLogged,
      tls: this.#options.tls.mode,
      caFile: autoAuthorityOf(this.#options),
    };
    this.#logger.info(
      { event: 'listening', address, ...found, members: members.size, version: VERSION, pid: process.pid },
      `listening on ${address}`,
    );
  }

  async #resync(options: ResyncOptions, onRunEnded: () => void): Promise<void> {
    await this.#started.promise;
    if (this.#isStopping()) return;
    const { reason, setAside } = options;
    const run = this.#run;
    try {
      // The first step: a process that dies after it does the rest at its next start.
      await run.leaveNote(options);
    } catch (error) {
      if (!(error instanceof LogStoreError) || error.code !== 'DISK_FULL') throw error;
      const message = `is to begin anew, and its disk has no room for a note of that: free some space (${reason})`;
      this.#logger.error({ event: 'anew_without_room', reason }, message);
      return;
    }
    this.#logger.warn({ event: 'begins_anew', reason, setAside }, `begins anew: ${reason}`);
    await run.end({
      graceful: true,
      graceMs: Math.min(this.#options.timing.shutdownGraceMs, RESYNC_GRACE_MS),
      endConnections: async (graceMs) => this.#port?.endConnections({ graceMs }),
    });
    onRunEnded();
    // Whoever stops the server waits for this to end.
    if (this.#isStopping()) return;
    this.#run = await this.#compose();
    if (this.#isStopping()) return;
    await this.#run.start();
    this.#logger.info({ event: 'began_anew' }, 'has begun anew, and looks for a leader');
    this.#run.announce();
  }

  #isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  async #stop(graceful: boolean): Promise<void> {
    const graceMs = graceful ? this.#options.timing.shutdownGraceMs : 0;
    this.#ready.reject(new ServerError('INTERNAL', 'the server was stopped before it served'));
    this.#logger.info({ event: 'stopping', graceful }, 'stops');
    const closePort = async (closeGraceMs: number): Promise<void> => this.#port?.close({ graceMs: closeGraceMs });
    if (this.#resyncs.underWay !== undefined) {
      if (!graceful) await closePort(0);
      await this.#resyncs.underWay;
    }
    await this.#run.end({ graceful, graceMs, endConnections: closePort });
    // A run that had ended before has left the port open.
    await closePort(graceMs);
    this.#files.stop();
    this.#context.accessControl.stop();
    await this.#admin?.close();
    this.#logger.info({ event: 'stopped' }, 'has stopped');
  }

  /** The run is over: nothing more can be acknowledged. */
  #onFatal(error: unknown): void {
    const reason = toServerError(error);
    this.#logger.fatal({ event: 'failed', code: reason.code, error }, reason.message);
    this.#ready.reject(reason);
    this.#failed.resolve(reason);
    this.stop({ graceful: false }).catch((stopError: unknown) => {
      this.#logger.error({ event: 'stop_failed', error: stopError }, 'stopping after the failure failed too');
    });
  }
}

/**
 * How long requests under way may hold up a server that begins anew: its clients have others to
 * ask.
 */
const RESYNC_GRACE_MS = 1_000;
