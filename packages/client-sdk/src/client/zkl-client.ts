import { ClusterService } from '@zkl/protocol/lean';
import type { OpenChannel } from '../channel/channel.js';
import { toServerInfo } from '../codec/cluster-codec.js';
import type { CallOptions } from '../api/call-options.js';
import { requireServerId, TIMEOUT_MS_MAX, type ResolvedOptions } from '../options/resolve-options.js';
import type { HistoryChange } from '../cluster/histories.js';
import type { Route } from '../cluster/router.js';
import { openSession } from '../session/open-session.js';
import type { Session, SessionOptions } from '../api/session.js';
import type { ZklSession } from '../session/zkl-session.js';
import { checkCallOptions } from '../calls/call-arguments.js';
import { Caller } from './caller.js';
import type { Client, ClientState, ClusterApi, RegisterApi } from '../api/client.js';
import type { ConnectOptions } from '../api/call-options.js';
import type { ServerInfo } from '../api/cluster-results.js';
import { Cluster } from '../calls/cluster.js';
import { ClusterAccess } from '../cluster/cluster-access.js';
import { Presence } from './presence.js';
import { Register } from '../calls/register.js';
import { ZklCalls } from '../calls/zkl-calls.js';

/** How long `close` waits for its sessions to be closed, in milliseconds; they expire by themselves otherwise. */
const SESSIONS_CLOSE_MS = 1_000;

/** The {@link Client} of both entries; they differ in their channels only. */
export class ZklClient extends ZklCalls implements Client {
  readonly register: RegisterApi;
  readonly cluster: ClusterApi;
  protected readonly caller: Caller;
  readonly #clusterAccess: ClusterAccess;
  readonly #sessions = new Set<ZklSession>();
  readonly #presence: Presence;
  readonly #onHistoryCallbacks = new Set<(change: HistoryChange) => void>();
  /** By which it is asked whether the cluster serves. */
  #asker: Caller | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: ResolvedOptions, open: OpenChannel) {
    super();
    this.#clusterAccess = new ClusterAccess(options, open);
    this.#clusterAccess.histories.onChange = (change) => this.#onHistory(change);
    this.caller = new Caller(this.#clusterAccess);
    this.register = new Register(this.caller);
    this.cluster = new Cluster(this.#clusterAccess);
    // Long enough to leave a server that is silent for another one.
    const timeoutMs = Math.min(TIMEOUT_MS_MAX, options.attemptTimeoutMs * 2 + 1_000);
    this.#presence = new Presence(
      () => this.#askMajority({ timeoutMs }),
      () => this.#clusterAccess.router.leaderId !== 0,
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
    // A callback of its own for each time, so that the same one given twice is two.
    const own = (change: HistoryChange): void => callback(change);
    this.#onHistoryCallbacks.add(own);
    return () => this.#onHistoryCallbacks.delete(own);
  }

  async session(options: SessionOptions = {}): Promise<Session> {
    const session = await openSession(this.caller, options, (ended) => this.#sessions.delete(ended));
    if (this.#closed === undefined) this.#sessions.add(session);
    else session.abandon();
    return session;
  }

  async connect(options: ConnectOptions = {}): Promise<ServerInfo> {
    checkCallOptions('connect', options, ['serverId']);
    const { serverId, ...call } = options;
    if (serverId === null) this.#pin(undefined);
    if (serverId === undefined || serverId === null) return this.#reach({ kind: 'any' }, call);
    const id = requireServerId('serverId', serverId);
    const server = await this.#reach({ kind: 'server', serverId: id }, call);
    // Only now: a client whose server does not answer stays as it was.
    this.#pin(id);
    return server;
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Sessions first: what they own is gone, or somebody else's. */
  #onHistory(change: HistoryChange): void {
    if (change.kind === 'replaced') this.#clusterAccess.seen.beginAnew();
    for (const session of [...this.#sessions]) session.onHistory(change.kind);
    this.caller.onHistory(change.kind);
    this.#asker?.onHistory(change.kind);
    for (const callback of [...this.#onHistoryCallbacks]) callback(change);
  }

  #pin(serverId: number | undefined): void {
    this.#clusterAccess.pin(serverId);
    this.caller.pipeline.reroute();
    for (const session of this.#sessions) session.reroute();
  }

  /**
   * A read that is answered once a majority has. Not on the stream of the calls, where it would
   * stand behind all that waits there.
   */
  #askMajority(options: CallOptions): Promise<void> {
    const path = this.caller.rooted('/');
    this.#asker ??= new Caller(this.#clusterAccess);
    return this.#asker.read({ kind: 'exists', path }, undefined, () => undefined, options);
  }

  #reach(route: Route, options: CallOptions): Promise<ServerInfo> {
    const method = ClusterService.method.listMembers;
    return this.#clusterAccess.read({ method, route, result: toServerInfo }, options);
  }

  async #close(): Promise<void> {
    this.#presence.close();
    this.caller.end(undefined, true);
    this.#asker?.end(undefined, true);
    await Promise.all([...this.#sessions].map((session) => session.close({ timeoutMs: SESSIONS_CLOSE_MS })));
    for (const session of [...this.#sessions]) session.abandon();
    this.#clusterAccess.close();
  }
}
