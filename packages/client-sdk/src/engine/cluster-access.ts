/**
 * A client must find a working server, preferably the leader, in a cluster whose servers fail and
 * whose addresses may even lead to a different cluster. This directory tracks the servers and their
 * health (`router.ts`, `endpoint.ts`), discovers members (`discovery.ts`), verifies the cluster
 * UUID (`cluster-uuids.ts`), and retries with backoff (`retry-rounds.ts`, `unary-call.ts`).
 */

import type { DescMessage } from '@bufbuild/protobuf';
import { ClusterService, type Member } from '@zkl/protocol/lean';
import { CallContext } from '../transport/errors/call-context.ts';
import { attemptsOfRead, interruptedError } from '../transport/errors/call-failure.ts';
import { UnaryCall, type UnaryCallOptions } from './cluster/unary-call.ts';
import type { UnaryRequest, ReplyView } from './cluster/unary-request.ts';
import type { OpenChannel } from '../transport/channel/channel.ts';
import type { CallOptions } from '../base/api/call-options.ts';
import { requireTimeout, type ResolvedOptions } from './shared/resolve-options.ts';
import { badArguments } from '../base/options/validate.ts';
import { Discovery } from './cluster/discovery.ts';
import type { Endpoint } from './cluster/endpoint.ts';
import { ClusterUuids } from './cluster/cluster-uuids.ts';
import { Router, type Route } from './cluster/router.ts';
import type { Traffic } from './cluster/connection-pair.ts';
import { toZxid } from '../base/zxid.ts';
import type { Streaming } from './stream/connection/node-streaming-parts.ts';
import type { PipelineDependencies } from './stream/connection/pipeline-dependencies.ts';
import type { PipelineSession } from './stream/pipeline-session.ts';
import { SeenZxid } from './stream/seen-zxid.ts';
import type { SharedWindow } from './stream/shared-send-window.ts';
import { ClientActivity } from './stream/pipeline-progress.ts';

/**
 * The state that all pipelines of a client share. It also runs the calls about the cluster itself,
 * such as status and members, which are unary requests that any server can answer.
 */
export class ClusterAccess {
  readonly options: ResolvedOptions;
  readonly router: Router;
  readonly clusterUuids: ClusterUuids;
  readonly streaming: Streaming | undefined;
  readonly #discovery: Discovery;
  readonly #calls = new Set<CallContext>();
  readonly #sessionsWindow: SharedWindow | undefined;
  #pinned: number | undefined;
  readonly seen = new SeenZxid();
  readonly activity = new ClientActivity();
  /** Whether new pipelines and watches use requests, because streams are disabled or refused. */
  byRequests: boolean;
  #closed = false;

  constructor(options: ResolvedOptions, open: OpenChannel, streaming: Streaming | undefined) {
    this.streaming = streaming;
    this.#sessionsWindow = streaming && new streaming.SharedWindow();
    this.options = options;
    const { endpoints, messageBytesMax, leaderAfterCalls, tokens } = options;
    this.router = new Router({
      endpoints,
      messageBytesMax,
      leaderAfterCalls,
      ConnectionPair: streaming?.ConnectionPair,
      open: (target) => open({ ...target, token: tokens && (() => tokens.tokenFor(target.url)) }),
    });
    this.clusterUuids = new ClusterUuids(this.router);
    this.#discovery = new Discovery(this.router, this.clusterUuids);
    // A removed server refuses every request, except the one for the members.
    if (options.discover) this.router.onRefused = (endpoint) => this.#discovery.afterReply(endpoint);
    this.#pinned = options.server;
    this.byRequests = !options.stream;
  }

  /** The default destination of calls: the pinned server, or else the leader or any server. */
  get route(): Route {
    return this.#routeOf({ kind: this.router.preference.prefersLeader ? 'leader' : 'any' });
  }

  /** The shared state and callbacks for a new pipeline. */
  pipelineDependencies(
    session: PipelineSession | undefined,
    isForWatches: boolean,
    traffic: Traffic,
  ): PipelineDependencies {
    if (session !== undefined) this.router.preference.preferAlways();
    return {
      streaming: this.streaming,
      beginsWithRequests: this.byRequests,
      isForWatches,
      traffic,
      onFallback: () => {
        this.byRequests = true;
      },
      options: this.options,
      router: this.router,
      clusterUuids: this.clusterUuids,
      seen: this.seen,
      activity: this.activity,
      session,
      window: session && this.#sessionsWindow,
      route: () => this.route,
      onView: (endpoint, view) => this.#onView(endpoint, view),
      learnMembers: () => this.learnMembers({}),
      askAnother: (silent, onTold) => this.#discovery.askAnother(silent, onTold),
    };
  }

  /** Pins all later calls to one server; undefined removes the pin. */
  pin(serverId: number | undefined): void {
    this.#pinned = serverId;
  }

  /** Sends a unary request, and fails over until a server responds. */
  read<I extends DescMessage, O extends DescMessage, T>(
    question: UnaryRequest<I, O, T>,
    options: CallOptions,
  ): Promise<T> {
    return this.#observed(question, options, async (context) => {
      const route = this.#routeOf(question.route ?? { kind: 'any' });
      if (route.kind === 'server' && this.router.byServerId(route.serverId) === undefined) {
        await this.#find(route.serverId, context);
      }
      return new UnaryCall({ ...question, route }, context, this.#runOptions()).run();
    });
  }

  /** Like `read`, for the client's own requests, which telemetry does not count as calls. */
  askLeader<I extends DescMessage, O extends DescMessage, T>(
    question: UnaryRequest<I, O, T>,
    options: CallOptions,
  ): Promise<T> {
    const routed = { ...question, route: this.#routeOf({ kind: 'leader' }) };
    return this.#within(undefined, options, (context) => new UnaryCall(routed, context, this.#runOptions()).run());
  }

  /** Sends a unary request to one server, without retries. */
  ask<I extends DescMessage, O extends DescMessage, T>(
    endpoint: Endpoint,
    question: Omit<UnaryRequest<I, O, T>, 'route'>,
    options: CallOptions,
  ): Promise<T> {
    // An unknown endpoint may belong to a different cluster, so learn nothing from its response.
    const isForeign = !this.router.endpoints.includes(endpoint);
    const shared = { ...this.#runOptions(), ...(isForeign && { onView: () => true }) };
    return this.#observed(question, options, (context) => new UnaryCall(question, context, shared).askOnce(endpoint));
  }

  /**
   * Returns the endpoint of a server, and asks the cluster for it if it is unknown.
   *
   * @throws {@link BadArgumentsError} if the cluster has no such server.
   */
  async find(serverId: number, options: CallOptions): Promise<Endpoint> {
    const known = this.router.byServerId(serverId);
    if (known !== undefined) return known;
    return this.#within(undefined, options, (context) => this.#find(serverId, context));
  }

  /** Fetches the addresses of all members. */
  async learnMembers(options: CallOptions): Promise<void> {
    await this.#within(undefined, options, (context) => this.#listMembers(context));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const context of [...this.#calls]) context.interrupt('closed');
    this.clusterUuids.close();
    this.#discovery.close();
    this.router.close();
  }

  /** Runs one of the application's calls, and reports it to telemetry. */
  #observed<T>(
    { method, path }: { readonly method: { readonly name: string }; readonly path?: string },
    options: CallOptions,
    body: (context: CallContext) => Promise<T>,
  ): Promise<T> {
    const answer = this.#within(path, options, body);
    return this.options.observer?.onQuestion(method.name, path, answer) ?? answer;
  }

  /** Runs a call with its deadline and its signal. */
  async #within<T>(
    path: string | undefined,
    options: CallOptions,
    body: (context: CallContext) => Promise<T>,
  ): Promise<T> {
    const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, this.options.timeoutMs);
    if (this.options.diagnostics.failure !== undefined) throw this.options.diagnostics.failure;
    const context = new CallContext(timeoutMs, options.signal);
    this.#calls.add(context);
    try {
      if (this.#closed) context.interrupt('closed');
      if (context.interrupted !== undefined) {
        throw interruptedError(attemptsOfRead(path), context, context.interrupted);
      }
      return await body(context);
    } finally {
      this.#calls.delete(context);
      context.dispose();
    }
  }

  #routeOf(route: Route): Route {
    if (route.kind === 'server' || this.#pinned === undefined) return route;
    return { kind: 'server', serverId: this.#pinned };
  }

  #runOptions(): UnaryCallOptions {
    return {
      router: this.router,
      clusterUuids: this.clusterUuids,
      attemptTimeoutMs: this.options.attemptTimeoutMs,
      root: this.options.chroot,
      tokens: this.options.tokens,
      onView: (endpoint, view) => this.#onView(endpoint, view),
      onOrdered: (zxid) => this.#onSeen(zxid),
      askAnother: (silent) => this.#discovery.askAnother(silent, () => undefined),
    };
  }

  /** Learns the leader and zxid from a reply. False if the reply has a different cluster UUID. */
  #onView(endpoint: Endpoint, view: ReplyView): boolean {
    if (!this.clusterUuids.admits(endpoint, view)) return false;
    this.#onSeen(view.zxid ?? 0n);
    this.router.learn(endpoint, view);
    if (this.options.discover) this.#discovery.afterView(endpoint, view);
    return true;
  }

  /**
   * Records the newest zxid seen, for monotonic reads. Errors count too: after BAD_VERSION, the
   * next local read must show the newer version.
   */
  #onSeen(zxid: bigint): void {
    if (zxid > 0n) this.seen.note(toZxid(zxid));
  }

  async #find(serverId: number, context: CallContext): Promise<Endpoint> {
    const members = await this.#listMembers(context);
    const endpoint = this.router.byServerId(serverId);
    if (endpoint !== undefined) return endpoint;
    const ids = members.map((member) => member.serverId).join(', ');
    throw badArguments(`There is no server ${serverId} in the cluster`, `Its server ids are ${ids}`);
  }

  /** Asks any server, even if the client is pinned, because the pinned server may be down. */
  async #listMembers(context: CallContext): Promise<readonly Member[]> {
    const method = ClusterService.method.listMembers;
    const list = await new UnaryCall({ method, result: (reply) => reply }, context, this.#runOptions()).run();
    this.router.learnMembers(list);
    return list.members;
  }
}
