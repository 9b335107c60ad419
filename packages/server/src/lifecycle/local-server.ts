import { LogStoreError } from '@zkl/log-store';
import { nudgeThreadPool } from '@zkl/log-store/internal';
import { logStarted, warnIfUnreachable } from './log-listening.ts';
import type { ServerBackend } from '../embedded/server-backend.ts';
import { STOPPING, whyNotStarted } from '../api/admin/readiness.ts';
import { AdminPort } from '../api/admin/admin-port.ts';
import { AccessControl } from '../security/auth/access-control.ts';
import { leaveCluster } from '../replica/leave-cluster.ts';
import { ResyncQueue, type ResyncOptions } from '../replica/resync.ts';
import { deferred } from '../base/deferred.ts';
import { Owners, sharedLimits } from '../coordination/client-limits/per-owner-accounting.ts';
import { DirectPort } from '../api/direct/direct-port.ts';
import { requireNode } from '../base/process/require-nodejs.ts';
import { ServerError } from '../base/errors/server-error.ts';
import { toServerError } from '../base/errors/to-server-error.ts';
import { WatchedFiles } from '../base/files/watched-files.ts';
import type { Logger } from '../base/logging/logger.ts';
import { warnIfMemoryLow } from '../options/memory-warnings.ts';
import { optionWarnings } from '../options/option-warnings.ts';
import { parseAddress, type MemberAddress, type Members } from '../options/parse-member-addresses.ts';
import { withServerId, type ServerOptions } from '../options/resolve-options.ts';
import { obtainServerId } from './obtain-server-id.ts';
import { peerSecurityOf } from '../peer/connection/peer-security.ts';
import { listenSharedPort, type SharedPort } from '../api/port/shared-port.ts';
import { waitForAddress } from '../api/port/wait-for-address.ts';
import { ReadyWait } from './wait-until-ready.ts';
import type { ServerContext } from '../compose/server-context.ts';
import { ServerRun } from './server-run.ts';
import type { ServerStatus } from '../api/services/cluster-service.ts';
import { zxidFromBigint } from '../base/zxid-codec.ts';
import { openStoreOf, type ServerDependencies } from '../compose/server-dependencies.ts';
import { withAutoCertificates } from '../security/tls/auto-certificates.ts';
import { ServerTls } from '../security/tls/server-tls.ts';

/** A server in this process: its ports, and the run of its layers behind them. */
export class LocalServer implements ServerBackend {
  readonly #logger: Logger;
  readonly #ready: ReadyWait;
  readonly #failed = deferred<ServerError>();
  readonly #context: ServerContext;
  /** The current run. `start` assigns it before it hands the server to any caller. */
  #run!: ServerRun;
  #port: SharedPort | undefined;
  readonly #files: WatchedFiles;
  readonly #tls: ServerTls | undefined;
  #admin: AdminPort | undefined;
  /** The reason that `/readyz` reports while the server waits for its listen address to exist. */
  #addressWait: string | undefined;
  #stopping: Promise<void> | undefined;
  #fatalError: ServerError | undefined;
  readonly #resyncs = new ResyncQueue((options, onRunEnded) =>
    this.#resync(options, onRunEnded).catch((error: unknown) => this.#onFatal(error)),
  );
  /** Resolves when the first run has started, or has failed to. */
  readonly #started = deferred<void>();

  private constructor(options: ServerOptions, logger: Logger, dependencies: ServerDependencies, files: WatchedFiles) {
    this.#logger = logger;
    this.#files = files;
    this.#ready = new ReadyWait(() => whyNotStarted(this.#run.parts.replica), logger);
    this.#tls = options.tls.mode === 'off' ? undefined : new ServerTls(options, logger, files);
    this.#context = {
      options,
      logger,
      dependencies,
      peerSecurity: peerSecurityOf(options, logger, files, this.#tls),
      accessControl: new AccessControl(options, logger, files),
      owners: new Owners(sharedLimits(options.limits), logger),
      stateMemory: { verdict: 'unknown' },
      announcement: { isSettled: false },
      connections: () => this.connections,
      reloads: () => files.states,
      tls: () => ({
        mode: options.tls.mode,
        ...(this.#tls?.expiry ?? { expiresAtMs: undefined, authorityExpiresAtMs: undefined }),
        isRefusedByPeers: this.#tls?.isRefusedByPeers === true,
        clearText: this.#port?.clearText() ?? { clients: 0, from: [], total: 0 },
      }),
      ownAddress: () => this.address,
      resync: (request) => void this.resync(request),
      onServing: () => this.#ready.onServing(),
      onFatal: (error) => this.#onFatal(error),
    };
  }

  /** Resolves when the server listens. Tests pass `dependencies` to replace its environment. */
  static async start(
    given: ServerOptions,
    logger: Logger,
    dependencies: ServerDependencies = {},
  ): Promise<LocalServer> {
    requireNode({ disk: dependencies.openStore === undefined, network: dependencies.connect === undefined });
    // Once the log store is open, it continues this until the server has stopped.
    using _ = dependencies.openStore === undefined ? nudgeThreadPool() : undefined;
    const options = given.isInitial ? given : withServerId(given, await obtainServerId(given, logger, dependencies));
    const bound = logger.child({ serverId: options.serverId, clusterId: options.clusterId });
    for (const { key, warning } of optionWarnings(options)) {
      bound.warn({ event: 'option_doubtful', option: key }, `${key}: ${warning}`);
    }
    warnIfMemoryLow(bound);
    const files = new WatchedFiles(bound);
    try {
      const openStore = () => openStoreOf(dependencies, options, bound);
      const complete = options.tls.mode === 'auto' ? await withAutoCertificates(options, openStore) : options;
      const server = new LocalServer(complete, bound, dependencies, files);
      await server.#tls?.checkAtStart();
      server.#run = await server.#compose();
      await server.#start();
      return server;
    } catch (error) {
      files.stop();
      throw error;
    }
  }

  get options(): ServerOptions {
    return this.#context.options;
  }

  get members(): Members {
    return this.#run.parts.replica.membership.members;
  }

  get address(): MemberAddress {
    return this.#port?.address ?? { host: this.#context.options.host, port: this.#context.options.port };
  }

  get adminAddress(): MemberAddress | undefined {
    return this.#admin?.address;
  }

  get connections(): number {
    return this.#port?.connections ?? 0;
  }

  get dataBytes(): number {
    return this.#run.parts.replica.state.dataBytes;
  }

  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  get failed(): Promise<ServerError> {
    return this.#failed.promise;
  }

  status(): ServerStatus {
    const status = this.#run.parts.status();
    return this.#isStopping() ? { ...status, ready: false, notReady: STOPPING } : status;
  }

  reload(): Promise<void> {
    return this.#files.reload();
  }

  expireSession(sessionId: bigint): Promise<boolean> {
    return this.#run.parts.coordination.expireSession(zxidFromBigint(sessionId));
  }

  leave(): Promise<void> {
    return leaveCluster(this.#run.parts.replica, this.#context.options.timing.requestTimeoutMs);
  }

  resync(options: ResyncOptions): Promise<void> {
    return this.#resyncs.take(options);
  }

  stop(graceful: boolean, drained?: Promise<unknown>): Promise<void> {
    this.#stopping ??= this.#stop(graceful, drained);
    return this.#stopping;
  }

  /** Adds the phases that the layers of a run do not know of. */
  #whyNotReady(): string | undefined {
    return this.#isStopping() ? STOPPING : (this.#addressWait ?? this.#run.parts.api.admin.whyNotReady());
  }

  #compose(): Promise<ServerRun> {
    return ServerRun.compose(this.#context).catch((error: unknown) => {
      throw toServerError(error);
    });
  }

  async #start(): Promise<void> {
    try {
      await this.#openAdmin();
      // Listen first, because a server that its peers cannot reach must not join an election.
      this.#port = await this.#openAt(this.#context.options.host, () => this.#listen());
      warnIfUnreachable(this.#context, this.#run.parts.replica.membership.members);
      const status = await this.#run.start();
      logStarted(this.#context, this.#run.parts.replica.membership.members, status);
      this.#run.announce();
    } catch (error) {
      // A fatal error closes the log store, so the start then fails with a mere consequence of it.
      const reason = this.#fatalError ?? toServerError(error);
      this.#ready.reject(reason);
      const stopped = this.stop(false);
      this.#started.resolve();
      await stopped;
      throw reason;
    }
    this.#started.resolve();
  }

  /** Opens before recovery, which can be slow, so that liveness probes succeed during it. */
  async #openAdmin(): Promise<void> {
    const { adminAddress } = this.#context.options;
    if (adminAddress === undefined) return;
    const address = parseAddress(adminAddress);
    const whyNotReady = (): string | undefined => this.#whyNotReady();
    const admin = (this.#admin = new AdminPort(() => ({ ...this.#run.parts.api.admin, whyNotReady }), this.#logger));
    await this.#openAt(address.host, () => admin.listen(address));
  }

  async #openAt<T>(host: string, listen: () => Promise<T>): Promise<T> {
    const { waitForAddress: waits, onAddressWait } = this.#context.dependencies;
    if (waits !== true) return listen();
    onAddressWait?.(() => this.stop(true));
    const opened = await waitForAddress(listen, ({ message }) => {
      this.#addressWait = `This server is waiting for its address: ${message}.`;
      this.#logger.warn(
        { event: 'waits_for_address', host },
        `${message}; retrying every second. If this lasts, correct the name in DNS, or set host to "*"`,
      );
    });
    if (this.#isStopping()) throw new ServerError('INTERNAL', 'the server was stopped before it started listening');
    onAddressWait?.(undefined);
    this.#addressWait = undefined;
    return opened;
  }

  /** Opens the port. It outlives a resync, so each handler looks up the current run when called. */
  #listen(): Promise<SharedPort> {
    const { host, port, limits } = this.#context.options;
    const { connectionsMax, connectionsPerAddressMax, http2StreamsMax } = limits;
    const parts = (): ServerRun['parts'] => this.#run.parts;
    const { readMaxBytes } = parts().api.direct;
    const direct = {
      readMaxBytes,
      accessControl: this.#context.accessControl,
      get services() {
        return parts().api.direct.services;
      },
      get partialRequests() {
        return parts().api.direct.partialRequests;
      },
    };
    return listenSharedPort({
      host,
      port,
      limits: { connectionsMax, connectionsPerAddressMax, http2StreamsMax },
      owners: this.#context.owners,
      listen: this.#context.dependencies.listen,
      onHttp: (request, response) => parts().api.handleHttp(request, response),
      onHttp2Stream: (stream, headers) => parts().api.handleStream(stream, headers),
      direct: (portLimits) => new DirectPort(direct, portLimits),
      onPeer: (socket, head, onAuthenticated) => parts().replica.transport.accept(socket, head, onAuthenticated),
      onZooKeeper: (socket, head) => parts().api.zookeeper.accept(socket, head),
      tls: this.#tls,
      onRefused: (reason, address, lacksMemory) => {
        this.#logger.debug({ event: 'connection_refused', reason, address }, 'rejected a connection');
        this.#run.conditions.onRefused(reason, lacksMemory);
        parts().measures?.onRefused(reason);
      },
      onCertificateRefused: (address) => this.#context.accessControl.refusals.credentials.add(address),
    });
  }

  async #resync(options: ResyncOptions, onRunEnded: () => void): Promise<void> {
    await this.#started.promise;
    if (this.#isStopping()) return;
    const { reason, setAside } = options;
    const run = this.#run;
    try {
      // Write the marker first: if the process dies after this, its next start finishes the resync.
      await run.writeResyncMarker(options);
    } catch (error) {
      if (!(error instanceof LogStoreError) || error.code !== 'DISK_FULL') throw error;
      const message = `cannot resync: the disk is too full to write the marker. Free some disk space (the resync is needed because ${reason})`;
      this.#logger.error({ event: 'anew_without_room', reason }, message);
      return;
    }
    this.#logger.warn(
      { event: 'begins_anew', reason, setAside },
      `resyncing: ${reason}. Do not stop any other server until this one is ready`,
    );
    await run.end({
      graceful: true,
      graceMs: Math.min(this.#context.options.timing.shutdownGraceMs, RESYNC_GRACE_MS),
      endConnections: async (graceMs) => this.#port?.endConnections({ graceMs }),
    });
    onRunEnded();
    // `stop` waits for this resync, so do not start a new run that it would only stop again.
    if (this.#isStopping()) return;
    this.#run = await this.#compose();
    if (this.#isStopping()) return;
    await this.#run.start();
    this.#logger.info({ event: 'began_anew' }, 'restarted for the resync; looking for a leader');
    this.#run.announce();
  }

  #isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  async #stop(graceful: boolean, drained: Promise<unknown> | undefined): Promise<void> {
    const graceMs = graceful ? this.#context.options.timing.shutdownGraceMs : 0;
    this.#ready.reject(new ServerError('INTERNAL', 'the server was stopped before it became ready'));
    this.#logger.info({ event: 'stopping', graceful }, 'stopping the server');
    if (drained !== undefined) await drained;
    const closePort = async (closeGraceMs: number): Promise<void> => this.#port?.close({ graceMs: closeGraceMs });
    if (this.#resyncs.underWay !== undefined) {
      if (!graceful) await closePort(0);
      await this.#resyncs.underWay;
    }
    if (graceful) await this.#run.parts.replica.members.vote.handOver(graceMs, () => this.#fatalError !== undefined);
    await this.#run.end({ graceful, graceMs, endConnections: closePort });
    // If a resync had already ended the run, the call above did not close the port.
    await closePort(graceMs);
    this.#files.stop();
    this.#context.accessControl.stop();
    await this.#admin?.close();
    this.#logger.info({ event: 'stopped' }, 'the server has stopped');
  }

  /** Stops at once after an unrecoverable error, so that no further write is acknowledged. */
  #onFatal(error: unknown): void {
    const reason = toServerError(error);
    this.#fatalError ??= reason;
    // A stack trace would make a mistake in the configuration look like a bug.
    const logged = reason.code === 'CONFIGURATION' ? undefined : error;
    this.#logger.fatal({ event: 'failed', code: reason.code, error: logged }, reason.message);
    this.#ready.reject(reason);
    this.#failed.resolve(reason);
    this.stop(false).catch((stopError: unknown) => {
      this.#logger.error(
        { event: 'stop_failed', error: stopError },
        'could not stop cleanly after a fatal error: fix its cause, and restart the application if the server is embedded',
      );
    });
  }
}

/**
 * How long pending requests may delay a resync. It is short because clients can retry on other
 * servers.
 */
const RESYNC_GRACE_MS = 1_000;
