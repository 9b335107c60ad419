/**
 * Assembles a client from its parts. The client and each of its sessions have a `Caller`, which
 * sends their operations in order on a stream of their own. They share one `ClusterAccess`, which
 * knows the servers and the leader. This file owns their lifecycles, and passes on the events that
 * concern all of them: a pinned server, a new cluster UUID, and closing.
 */

import { ClusterService } from '@zkl/protocol/lean';
import type { OpenChannel } from '../transport/channel/channel.ts';
import { toServerInfo } from '../engine/codec/cluster-codec.ts';
import type { CallOptions } from '../base/api/call-options.ts';
import type { ZklError } from '../base/api/zkl-error.ts';
import { requireServerId, TIMEOUT_MS_MAX, type ResolvedOptions } from '../engine/shared/resolve-options.ts';
import type { HistoryChange } from '../engine/cluster/cluster-uuids.ts';
import type { Route } from '../engine/cluster/router.ts';
import { openSession } from './session/open-session.ts';
import type { Session, SessionOptions } from './api/session.ts';
import type { ZklSession } from './session/zkl-session.ts';
import { checkArguments, checkCallOptions, copyOptions } from '../base/options/call-arguments.ts';
import { graceMsOf, type CloseOptions } from '../base/options/close-options.ts';
import { promiseTry } from '../base/promises/promise-try.ts';
import { Caller } from '../engine/caller.ts';
import type { Client, ClientState, ClusterApi, RegisterApi } from './api/client.ts';
import type { ConnectOptions } from '../base/api/call-options.ts';
import type { ServerInfo } from '../base/api/cluster-results.ts';
import { Cluster } from './calls/cluster.ts';
import { ClusterAccess } from '../engine/cluster-access.ts';
import type { Streaming } from '../engine/stream/connection/node-streaming-parts.ts';
import { createInternals, INTERNALS, ON_INTERNALS, type Internals, type OnInternalsOption } from './internals.ts';
import { StatePoller } from './connection-state-poller.ts';
import { Register } from './calls/register.ts';
import { ZklCalls } from './calls/zkl-calls.ts';
import { closedError } from '../engine/work/shutdown-drain.ts';
import { Listeners } from '../engine/shared/listeners.ts';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.ts';

/**
 * How long `close` waits for the sessions to close, in milliseconds. After that they are left to
 * expire.
 */
const SESSIONS_CLOSE_MS = 1_000;

/** The {@link Client} for browsers, and the base of that for Node.js. */
export class ZklClient extends ZklCalls implements Client {
  readonly register: RegisterApi;
  readonly cluster: ClusterApi;
  readonly [INTERNALS]: Internals;
  protected readonly caller: Caller;
  readonly #clusterAccess: ClusterAccess;
  protected readonly sessions = new Set<ZklSession>();
  readonly #presence: StatePoller;
  readonly #historyListeners: Listeners<[HistoryChange]>;
  /** The caller that polls the cluster's availability. */
  #asker: Caller | undefined;
  /** The caller that opens sessions. Behind the client's data, they could expire before use. */
  #opener: Caller | undefined;
  #mayOpenSessions = true;

  constructor(options: ResolvedOptions, open: OpenChannel, streaming: Streaming | undefined) {
    super();
    this.#historyListeners = new Listeners(options.diagnostics, 'onHistory');
    this.#clusterAccess = new ClusterAccess(options, open, streaming);
    this.#clusterAccess.clusterUuids.onChange = (change) => {
      this.#onUuidChange(change);
      if (change.kind === 'replaced') options.diagnostics.reportReplaced(change.before, change.now);
    };
    this.#clusterAccess.clusterUuids.onUnrelated.add((explanation) => {
      options.diagnostics.report({ event: 'cluster_replaced' }, explanation);
      // New clients can already take the locks of these sessions.
      for (const session of [...this.sessions]) session.onClusterGone(explanation);
    });
    options.diagnostics.onFailedAssertion = (failure) => this.#fail(failure);
    this.caller = new Caller(this.#clusterAccess, 'data');
    this[INTERNALS] = createInternals(this.caller, undefined, (lateMs) =>
      this.#opener?.pipeline.isWanted() === true ? this.#opener.stalledBy(lateMs) : undefined,
    );
    this.register = new Register(this.caller);
    this.cluster = new Cluster(this.#clusterAccess);
    // Long enough to fail over from one silent server to another.
    const timeoutMs = Math.min(TIMEOUT_MS_MAX, options.attemptTimeoutMs * 2 + 1_000);
    this.#presence = new StatePoller(
      () => this.#askMajority({ timeoutMs }),
      () => this.#clusterAccess.router.leaderId !== 0,
      (ageMs) => this.#asker!.pipeline.isTransferring(ageMs),
      options.diagnostics,
    );
  }

  get state(): ClientState {
    return this.#presence.state;
  }

  states(): AsyncIterable<ClientState> {
    return this.#presence.states;
  }

  onState(callback: (state: ClientState) => void): () => void {
    return this.#presence.subscribe(callback);
  }

  onHistory(callback: (change: HistoryChange) => void): () => void {
    return this.#historyListeners.add(callback);
  }

  async session(options: SessionOptions = {}, extra?: unknown): Promise<Session> {
    checkArguments('session(options)', options, extra);
    (options as OnInternalsOption | null)?.[ON_INTERNALS]?.(this[INTERNALS]);
    if (!this.#mayOpenSessions) throw this[INTERNALS].diagnostics.failure ?? closedError();
    this.#opener ??= new Caller(this.#clusterAccess, 'sessions');
    const session = await openSession(this.#opener, options, (ended) => this.sessions.delete(ended));
    if (this.#mayOpenSessions) this.sessions.add(session);
    else session.abandon(this[INTERNALS].diagnostics.failure);
    if (this[INTERNALS].drain.isOverdue) session.allowExit();
    return session;
  }

  async connect(options: ConnectOptions = {}, extra?: unknown): Promise<ServerInfo> {
    checkArguments('connect(options)', options, extra);
    checkCallOptions('connect', options, ['serverId']);
    const { serverId, ...call } = copyOptions(options);
    if (serverId === undefined) return this.#reach({ kind: 'any' }, call);
    if (serverId === null) {
      this.#pin(undefined);
      return this.#reach(this.#clusterAccess.route, call);
    }
    const id = requireServerId('serverId', serverId);
    const server = await this.#reach({ kind: 'server', serverId: id }, call);
    // Pin only after the server has responded, so that a failed call leaves the client unchanged.
    this.#pin(id);
    return server;
  }

  close(options: CloseOptions = {}): Promise<void> {
    return promiseTry(() => this.#close(graceMsOf(options, this.#clusterAccess.options.diagnostics)));
  }

  #close(graceMs: number | undefined, reason?: ZklError): Promise<void> {
    this.#presence.close();
    this.#asker?.end(undefined, true);
    const steps = { release: () => this.release(), onOverdue: () => this.#onOverdue() };
    return this[INTERNALS].drain.close(steps, graceMs, reason);
  }

  /** The sessions are left to expire, which gives their holders time to stop. */
  #fail(failure: ZklError): Promise<void> {
    this.#mayOpenSessions = false;
    for (const session of [...this.sessions]) session.abandon(failure);
    for (const caller of [this.caller, this.#opener]) caller?.end(failure, false);
    return this.#close(undefined, failure);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Handles a new cluster UUID. Sessions expire first, because their locks are already lost. */
  #onUuidChange(change: HistoryChange): void {
    this.#clusterAccess.seen.resetForNewCluster();
    for (const session of [...this.sessions]) session.onUuidChange(change.kind);
    this.caller.onUuidChange(change.kind);
    this.#opener?.onUuidChange(change.kind);
    this.#asker?.onUuidChange(change.kind);
    this.#historyListeners.emitSoon(change);
  }

  #pin(serverId: number | undefined): void {
    const isUnpinned = serverId === undefined && this.#clusterAccess.route.kind === 'server';
    this.#clusterAccess.pin(serverId);
    // The stream would otherwise stay on its server, while `connect` reports another.
    this.caller.pipeline.reroute(isUnpinned);
    this.#opener?.pipeline.reroute();
    for (const session of this.sessions) session.reroute();
  }

  /**
   * Performs a linearizable read, which succeeds only if a majority responds. It uses its own
   * stream, so that it does not queue behind the application's calls.
   */
  #askMajority(options: CallOptions): Promise<void> {
    const path = this.caller.rooted('/');
    this.#asker ??= new Caller(this.#clusterAccess, 'data', undefined, true);
    return this.#asker.read({ kind: 'exists', path }, undefined, () => undefined, options);
  }

  #reach(route: Route, options: CallOptions): Promise<ServerInfo> {
    const method = ClusterService.method.listMembers;
    return this.#clusterAccess.read({ method, route, result: toServerInfo }, options);
  }

  protected async release(): Promise<void> {
    const { delayedWrites } = this.#clusterAccess.activity;
    if (delayedWrites.finished !== undefined || [...this.sessions].some((session) => session.mayHandOver)) {
      const withinMs = Math.max(SESSIONS_CLOSE_MS, this[INTERNALS].drain.timeoutMs / 2);
      // Closing a session would free its locks ahead of the writes, so it is left to expire.
      const cancel = (): void => {
        for (const session of [...this.sessions]) session.abandon();
        this.caller.end(undefined, true);
      };
      const writing = this.caller.handover.untilWritten(undefined, { withinMs, cancel, bypassesStream: true });
      if (writing !== undefined) await writing;
    }
    if (delayedWrites.finished !== undefined) await this.#finishHandovers(delayedWrites.finished);
    this.caller.end(undefined, true);
    this.#opener?.end(undefined, true);
    await this.#closeSessions();
    this.#clusterAccess.close();
  }

  /** Lets the pending handovers finish. Otherwise an item or an acknowledgement would be lost. */
  async #finishHandovers(finished: Promise<void>): Promise<void> {
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, SESSIONS_CLOSE_MS);
    await Promise.race([finished, late.promise]);
    clearTimeout(timer);
  }

  /** Lets the process exit, but keeps the sessions and calls that a late function may rely on. */
  #onOverdue(): void {
    this.caller.endWatches();
    for (const session of this.sessions) session.allowExit();
  }

  async #closeSessions(): Promise<void> {
    const sessions = [...this.sessions];
    this.#mayOpenSessions = false;
    // A deadline for each call would not do: a session may already be closing with a longer one.
    const timer = setTimeout(() => {
      for (const session of sessions) session.abandon();
    }, SESSIONS_CLOSE_MS);
    await Promise.allSettled(sessions.map((session) => session.close(IGNORED_BY_HANDOVERS)));
    clearTimeout(timer);
  }
}
