/**
 * Connects `@zkl/zookeeper`, which speaks the ZooKeeper protocol, to this server. That package
 * holds neither the state machine nor the policy, and is loaded only with `zookeeper.enabled`.
 */
import type { Socket } from 'node:net';
import type { Zxid } from '@zkl/consensus';
import { KIND_SESSION_ATTACH } from '@zkl/wire';
import type * as ZooKeeper from '@zkl/zookeeper';
import { rejected, shownPath, type Failure } from '../../base/errors/request-failure.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { Coordination } from '../../coordination/coordination.ts';
import { CHARGES, type ChargedSocket } from '../../coordination/client-limits/connection-usage.ts';
import { submitWrite } from '../../coordination/request/write-path.ts';
import { SessionStream } from '../../coordination/stream/session-stream.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { LogThrottle } from '../../replica/identity/log-throttle.ts';
import type { Replica } from '../../replica/replica.ts';
import type { AccessControl } from '../../security/auth/access-control.ts';
import { aclBypass } from '../../security/auth/policy-status.ts';
import { securityOf } from '../../security/tls/socket-security.ts';
import type { PartialRequests } from '../rpc/partial-requests.ts';
import type { ServerStatus } from '../services/cluster-service.ts';
import { SessionTokens } from './session-tokens.ts';
import { ZooKeeperLink, type LinkDependencies } from './zookeeper-link.ts';

/** The exports of `@zkl/zookeeper`. */
export type ZooKeeperModule = typeof ZooKeeper;

/** The server components that ZooKeeper connections use. */
export interface ZooKeeperDependencies {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly accessControl: AccessControl;
  readonly replica: Replica;
  readonly coordination: Coordination;
  readonly partialRequests: PartialRequests;
  readonly status: () => ServerStatus;
  readonly limits: Partial<ZooKeeper.FrontEndLimits> | undefined;
}

/** A connect request waits this many times for an election or for the feature level. */
const WAITS_MAX = 40;
const WAIT_MS = 25;
const END_AGAIN_MS = 1_000;
/** Room for the rest of a request, so that a value that is slightly too large gets an error. */
const FRAME_EXTRA_BYTES = 64 * 1024;

/** The ZooKeeper connections of one run of the server. */
export class ZooKeeperPort {
  readonly #dependencies: ZooKeeperDependencies;
  readonly #frontEnd: ZooKeeper.FrontEnd<Socket> | undefined;
  readonly #unavailableLog = new LogThrottle();
  readonly #aclLog = new LogThrottle();

  /** @param zookeeper - Undefined if the protocol is disabled. */
  constructor(dependencies: ZooKeeperDependencies, zookeeper: ZooKeeperModule | undefined) {
    this.#dependencies = dependencies;
    if (zookeeper === undefined) return;
    const frontEnd = (this.#frontEnd = new zookeeper.FrontEnd(this.#host(zookeeper), dependencies.limits));
    dependencies.replica.digested.observe({
      onApplied: () => frontEnd.onApplied(),
      // No client can connect again until this server has caught up.
      beforeDiscard: () => frontEnd.closeConnections('this server is loading a snapshot'),
      afterRestore: () => frontEnd.onApplied(),
    });
  }

  /** Undefined if the protocol is disabled. */
  get stats(): ZooKeeper.FrontEndStats | undefined {
    return this.#frontEnd?.stats;
  }

  get oldestEventAgeMs(): number {
    return this.#frontEnd?.oldestEventAgeMs ?? 0;
  }

  /** Takes over a paused socket. Returns false, and leaves it open, if the protocol is disabled. */
  accept(socket: Socket, head: Buffer): boolean {
    if (this.#frontEnd !== undefined) this.#frontEnd.accept(socket, head);
    else this.#logUnavailable('To serve ZooKeeper clients, set zookeeper.enabled on every server.');
    return this.#frontEnd !== undefined;
  }

  /** Closes all connections. */
  stop(): void {
    this.#frontEnd?.stop();
  }

  #host({ GLOBAL_RUNTIME, socketAuthIds }: ZooKeeperModule): ZooKeeper.Host<Socket> {
    const { logger, accessControl, replica, coordination, partialRequests } = this.#dependencies;
    const { state, view } = replica;
    const shared: LinkDependencies = {
      ...coordination.streams,
      openStream: (port, permit) => new SessionStream(coordination.streams, port, permit),
      submitWrite: (request, done) => submitWrite(coordination.streams, request, done),
      barriers: replica.digested.barriers,
      tokens: new SessionTokens(replica),
      whenAvailable: (done) => this.#whenAvailable(done, WAITS_MAX),
      protects: (path) => this.#protects(path),
      endSession: (session) => this.#endSession(session),
    };
    return {
      runtime: GLOBAL_RUNTIME,
      logger,
      changes: replica.history,
      delivery: coordination.streams.delivery,
      get appliedZxid() {
        return state.appliedZxid;
      },
      get isServing() {
        return view.closed === undefined && (view.serving || view.graceLeftMs(coordination.streams.leaderGraceMs) > 0);
      },
      get frameBytesMax() {
        return state.rules.limits.valueBytesMax + FRAME_EXTRA_BYTES;
      },
      partialRequest: (onRefused) => partialRequests.begin(onRefused),
      status: (socket) => this.#status(socket),
      link: (socket, events) => {
        const authIds = socketAuthIds(socket.remoteAddress, securityOf(socket).der);
        return new ZooKeeperLink(
          shared,
          accessControl.ofConnection(socket, true),
          authIds,
          events,
          (socket as ChargedSocket)[CHARGES]!,
        );
      },
    };
  }

  #whenAvailable(done: (failure: Failure | undefined) => void, waitsLeft: number): void {
    const { view, levelGate } = this.#dependencies.replica;
    const failure = view.ready ? levelGate.refusal(KIND_SESSION_ATTACH) : (view.closed ?? rejected('NO_QUORUM'));
    if (failure !== undefined && waitsLeft > 0 && !view.stopping) {
      return void setTimeout(() => this.#whenAvailable(done, waitsLeft - 1), WAIT_MS).unref();
    }
    if (failure !== undefined && view.ready) this.#logUnavailable(failure.message ?? '');
    return done(failure);
  }

  /** ZooKeeper clients report only a lost connection, so the log must say what to do. */
  #logUnavailable(advice: string): void {
    if (!this.#unavailableLog.isDue(advice)) return;
    this.#dependencies.logger.warn({ event: 'zookeeper_unavailable' }, `rejected a ZooKeeper client. ${advice}`);
  }

  /** Repeats until the session is gone, because a new leader does not know that it must end. */
  #endSession(session: Zxid): void {
    const { replica, coordination } = this.#dependencies;
    if (replica.view.ending || replica.state.session(session) === undefined) return;
    void coordination.inspection.endSession(session);
    setTimeout(() => this.#endSession(session), END_AGAIN_MS).unref();
  }

  #protects(path: string): boolean {
    const { options, accessControl, logger } = this.#dependencies;
    const bypass = aclBypass(options, accessControl.trust.policy, path);
    if (bypass !== undefined && this.#aclLog.isDue(bypass)) {
      logger.warn({ event: 'acl_rejected', path: shownPath(path) }, `rejected a ZooKeeper ACL, because ${bypass}`);
    }
    return bypass === undefined;
  }

  #status(socket: Socket): ZooKeeper.HostStatus | undefined {
    const { options, accessControl, replica, status } = this.#dependencies;
    if (accessControl.ofConnection(socket, true)?.check({ method: 'Status', need: 'observe' })) return undefined;
    const { version, serverId, role, peers, znodes, uptimeMs } = status();
    return {
      ...{ version, serverId, znodes, uptimeMs, clientPort: socket.localPort ?? options.port },
      mode: peers.length === 0 ? 'standalone' : role === 'leading' ? 'leader' : 'follower',
      followers: peers.filter(({ connected }) => connected).length,
      syncedFollowers: peers.filter(({ synced }) => synced).length,
      ephemerals: replica.state.ephemeralCount,
      dataBytes: replica.state.dataBytes,
      sessionTimeoutMsMin: options.timing.minSessionTimeoutMs,
      sessionTimeoutMsMax: options.timing.maxSessionTimeoutMs,
    };
  }
}
