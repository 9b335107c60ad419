import type { DescMessage } from '@bufbuild/protobuf';
import { ClusterService, type Member } from '@zkl/protocol/lean';
import { CallContext } from './call-context.js';
import { historyOfRead, interruptedError } from '../errors/call-failure.js';
import { CallRun, type CallRunOptions } from './call-run.js';
import type { Question, ReplyView } from './question.js';
import type { OpenChannel } from '../channel/channel.js';
import type { CallOptions } from '../api/call-options.js';
import { requireTimeout, type ResolvedOptions } from '../options/resolve-options.js';
import { badArguments } from '../options/validate.js';
import { Discovery } from './discovery.js';
import type { Endpoint } from './endpoint.js';
import { Histories } from './histories.js';
import { Router, type Route } from './router.js';
import { toZxid } from '../codec/zxid.js';
import type { PipelineDependencies } from '../stream/pipeline-dependencies.js';
import type { PipelineSession } from '../stream/pipeline-session.js';
import { SeenZxid } from '../stream/seen-zxid.js';

/**
 * What all pipelines of a client share, and the questions about the cluster itself: these are calls
 * of their own, which any server answers.
 */
export class ClusterAccess {
  readonly options: ResolvedOptions;
  readonly router: Router;
  readonly histories: Histories;
  readonly #discovery: Discovery;
  readonly #calls = new Set<CallContext>();
  #pinned: number | undefined;
  readonly seen = new SeenZxid();
  /**
   * Whether calls are requests: streams in both directions are not to be used, or do not come
   * through.
   */
  byRequests: boolean;
  #closed = false;

  constructor(options: ResolvedOptions, open: OpenChannel) {
    this.options = options;
    const { endpoints, messageBytesMax, tokens } = options;
    this.router = new Router({
      endpoints,
      messageBytesMax,
      open: (target) => open({ ...target, token: tokens && (() => tokens.tokenFor(target.url)) }),
    });
    this.histories = new Histories(this.router);
    this.#discovery = new Discovery(this.router, this.histories);
    this.#pinned = options.server;
    this.byRequests = !options.stream;
  }

  /** Where calls go that do not say: to the leader, or to the one server that the client is pinned to. */
  get route(): Route {
    return this.#routeOf({ kind: 'leader' });
  }

  /** What a pipeline shares with the client. */
  pipelineDependencies(session: PipelineSession | undefined, isForWatches: boolean): PipelineDependencies {
    return {
      byRequests: this.byRequests,
      isForWatches,
      onUnsupported: () => {
        this.byRequests = true;
      },
      options: this.options,
      router: this.router,
      histories: this.histories,
      seen: this.seen,
      session,
      route: () => this.route,
      onView: (endpoint, view) => this.#onView(endpoint, view),
      learnMembers: () => this.learnMembers({}),
      askAnother: (silent, onTold) => this.#discovery.askAnother(silent, onTold),
    };
  }

  /** Has every later call sent to one server, or (undefined) to whichever serves best. */
  pin(serverId: number | undefined): void {
    this.#pinned = serverId;
  }

  /** Asks one server after another, until one answers. */
  read<I extends DescMessage, O extends DescMessage, T>(question: Question<I, O, T>, options: CallOptions): Promise<T> {
    return this.#observed(question, options, async (context) => {
      const route = this.#routeOf(question.route ?? { kind: 'any' });
      if (route.kind === 'server' && this.router.byServerId(route.serverId) === undefined) {
        await this.#find(route.serverId, context);
      }
      return new CallRun({ ...question, route }, context, this.#runOptions()).run();
    });
  }

  /** Asks one server, once. */
  ask<I extends DescMessage, O extends DescMessage, T>(
    endpoint: Endpoint,
    question: Omit<Question<I, O, T>, 'route'>,
    options: CallOptions,
  ): Promise<T> {
    // It may be of another cluster altogether.
    const isForeign = !this.router.endpoints.includes(endpoint);
    const shared = { ...this.#runOptions(), ...(isForeign && { onView: () => true }) };
    return this.#observed(question, options, (context) => new CallRun(question, context, shared).askOnce(endpoint));
  }

  /** The endpoint of a server, found out by asking others if it is not known. @throws {@link BadArgumentsError} */
  async find(serverId: number, options: CallOptions): Promise<Endpoint> {
    const known = this.router.byServerId(serverId);
    if (known !== undefined) return known;
    return this.#within(undefined, options, (context) => this.#find(serverId, context));
  }

  /** Learns where all the servers are. */
  async learnMembers(options: CallOptions): Promise<void> {
    await this.#within(undefined, options, (context) => this.#listMembers(context));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const context of [...this.#calls]) context.interrupt('closed');
    this.histories.close();
    this.#discovery.close();
    this.router.close();
  }

  /** Runs a call that the program has made, and tells the telemetry of it. */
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
    const context = new CallContext(timeoutMs, options.signal);
    this.#calls.add(context);
    try {
      if (this.#closed) context.interrupt('closed');
      if (context.interrupted !== undefined) {
        throw interruptedError(historyOfRead(path), context, context.interrupted);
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

  #runOptions(): CallRunOptions {
    return {
      router: this.router,
      histories: this.histories,
      attemptTimeoutMs: this.options.attemptTimeoutMs,
      root: this.options.chroot,
      tokens: this.options.tokens,
      onView: (endpoint, view) => this.#onView(endpoint, view),
      onOrdered: (zxid) => this.#onSeen(zxid),
      askAnother: (silent) => this.#discovery.askAnother(silent, () => undefined),
    };
  }

  /** False when the reply is of other data than the client works with. */
  #onView(endpoint: Endpoint, view: ReplyView): boolean {
    if (!this.histories.admits(endpoint, view)) return false;
    this.#onSeen(view.zxid ?? 0n);
    this.router.learn(endpoint, view);
    if (this.options.discover) this.#discovery.afterReply(endpoint);
    return true;
  }

  /** Refusals count: who was told BAD_VERSION must find that other version in the next local read. */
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

  /** Asks whoever answers, also when the client is pinned: the one server may be down. */
  async #listMembers(context: CallContext): Promise<readonly Member[]> {
    const method = ClusterService.method.listMembers;
    const members = await new CallRun({ method, result: (reply) => reply.members }, context, this.#runOptions()).run();
    this.router.learnMembers(members);
    return members;
  }
}
