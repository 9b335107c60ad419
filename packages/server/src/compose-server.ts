import { setMaxListeners } from 'node:events';
import { ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { type ConsensusNode, type LogStore, type ServerId, type Zxid } from '@zkl/consensus';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import { ResultEncoder } from '@zkl/wire';
import { SessionService, WatchService, type ResponseHeader } from '@zkl/protocol';
import type { AdminSource } from './api/admin/admin-port.js';
import { whyNotReady } from './api/admin/readiness.js';
import type { AccessControl } from './security/auth/access-control.js';
import { guarded } from './api/rpc/guarded-router.js';
import { composeReplica } from './compose-replica.js';
import { Coordination } from './coordination/coordination.js';
import { toConnectError } from './api/rpc/connect-error.js';
import { createHttpHandler } from './api/http/http-handler.js';
import type { HttpRequest, HttpResponse } from './api/http/http-types.js';
import { ArrivingRequests } from './api/http/arriving-requests.js';
import { serveAttach, serveExchange } from './api/rpc/attach-rpc.js';
import type { ClusterIdentity } from './replica/identity/cluster-identity.js';
import type { DirectOptions } from './api/direct/direct-connection.js';
import { PlainGrpc } from './api/grpc/plain-grpc.js';
import { addToBoth } from './api/rpc/both-routers.js';
import { serveWatch } from './api/rpc/watch-rpc.js';
import { wrapped, type WrapHandler } from './api/rpc/wrapped-router.js';
import { LevelGate } from './replica/levels/level-gate.js';
import type { FeatureLevels } from './replica/levels/feature-levels.js';
import type { Logger } from './base/logger.js';
import { composeMetrics } from './compose-metrics.js';
import { Measures } from './metrics/measures.js';
import type { ServerMetrics } from './metrics/metrics.js';
import type { MemberAddress, Members } from './options/members.js';
import type { ServerOptions } from './options/resolve-options.js';
import type { TcpPeerTransport } from './peer/tcp-peer-transport.js';
import { Admission } from './coordination/request/admission.js';
import { ClusterView } from './replica/cluster-view.js';
import { rejected } from './base/failure.js';
import { messageBytesMax, valueBytesPossible, writeBytesMax } from './options/message-sizes.js';
import type { PeerView, ServerStatus } from './api/services/cluster-service.js';
import { UnaryRequests } from './api/services/unary-requests.js';
import { addServices, type RoutesDependencies } from './api/services/routes.js';
import type { Propose } from './coordination/session/session-endings.js';
import { SessionAccess } from './coordination/session/session-access.js';
import { composeDigests } from './replica/digests/compose-digests.js';
import type { DigestedState } from './replica/digests/digested-state.js';
import { serverSpans } from './api/tracing/server-spans.js';
import type { ServerEvents } from './server-events.js';
import { openStoreOf, type ServerDependencies } from './server-dependencies.js';
import { VERSION } from './base/version.js';

/** The rest of a request that has begun must come by then; HTTP/1.1 has the same bound (`requestTimeoutMs` of the port). */
const REQUEST_ARRIVES_MS = 60_000;

/** The parts of a server, put together and not started. */
export interface ServerParts {
  readonly logStore: LogStore;
  readonly node: ConsensusNode<Result>;
  readonly transport: TcpPeerTransport;
  readonly view: ClusterView;
  readonly coordination: Coordination;
  readonly handleHttp: (request: HttpRequest, response: HttpResponse) => void;
  /** What direct connections need. */
  readonly direct: DirectOptions;
  /** Sees each HTTP/2 request first; false for what `handleHttp` is to serve. */
  readonly handleStream: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => boolean;
  readonly status: () => ServerStatus;
  readonly admin: AdminSource;
  readonly measures: Measures | undefined;
  /** Why this server has not served yet, as far as it knows. */
  readonly withoutVotes: () => string | undefined;
  /** The state is recovered: requests may be served from it. */
  readonly open: () => void;
  /** Resolves when the requests that are under way have their answers, or after so long. */
  readonly answered: (timeoutMs: number) => Promise<void>;
  /** Ends the streams that are open. */
  readonly shutdown: () => void;
  /** Frees what the server held. The node closes the data folder itself; this does when the node never got to it. */
  readonly close: () => Promise<void>;
}

/** Opens the data folder and puts the parts together. Nothing runs yet. Rejects when the folder cannot be had. */
export async function composeServer(
  options: ServerOptions,
  logger: Logger,
  events: ServerEvents,
  dependencies: ServerDependencies,
): Promise<ServerParts> {
  const spans = dependencies.telemetry && (await serverSpans(options, dependencies.telemetry));
  const measures = options.metrics || dependencies.telemetry?.meter !== undefined ? new Measures() : undefined;
  const logStore = await openStoreOf(dependencies, options, logger, (ms) => measures?.syncs.observe(ms));
  try {
    return putTogether(options, logger, events, { logStore, dependencies, measures, spans });
  } catch (error) {
    await logStore.close();
    throw error;
  }
}

function putTogether(
  options: ServerOptions,
  logger: Logger,
  events: ServerEvents,
  around: Pick<ServerParts, 'logStore' | 'measures'> & {
    dependencies: ServerDependencies;
    spans: WrapHandler | undefined;
  },
): ServerParts {
  const { logStore, dependencies, measures } = around;
  const accessControl = events.accessControl();
  const isEnforcing = (): boolean => accessControl.status.enforced;
  const replica = composeReplica(options, logger, {
    ...around,
    isEnforcing,
    security: events.peers(),
    onFatal: events.onFatal,
  });
  const { history, state, digested, transport, node, keeper, levels, duties, backups } = replica;
  const view = new ClusterView();
  connectView(view, state, keeper);
  const admission = new Admission(options.limits);
  const access = new SessionAccess({ table: state, whenApplied: (zxid, done) => node.whenApplied(zxid, done) });
  const quorumReachable = quorumCheck(options, transport);
  const levelGate = gateOf(options, state, levels);
  const shared = { options, node, transport, state, view, admission, access, levelGate, quorumReachable };
  const { bounds } = dependencies;
  const coordination = new Coordination({ ...shared, logger, history, duties, measures, bounds });
  forwardHere(transport, coordination.propose);
  composeDigests({ ...shared, logger, events, ring: digested.ring });
  connectState(digested, { keeper, levels, coordination });
  const status = statusReader(options, { node, view, transport, state, digested, coordination, events });
  const counted = { replica, admission, status, events, coordination, dependencies };
  const metrics = measures && composeMetrics(options, measures, counted);
  const render = options.metrics ? metrics?.render.bind(metrics) : undefined;
  const unary = createUnary({ ...shared, propose: coordination.propose, metrics });
  const shutdown = new AbortController();
  // One listener for each open stream is no leak.
  setMaxListeners(0, shutdown.signal);
  const { reflection, timing: sessionTimeouts } = options;
  const shutdownSignal = shutdown.signal;
  const members = (): Members => reachableMembers(options, events.ownAddress());
  const asked = { status, members, view, levels, reflection, sessionTimeouts, memory: { state, history } };
  const services = { options, unary, coordination, shutdownSignal, node, backups, ...asked };
  const waysIn = waysInto(services, logger, accessControl, render, around.spans);
  dependencies.onCalls?.(waysIn.direct.services);
  return {
    logStore,
    node,
    transport,
    view,
    coordination,
    status,
    admin: { whyNotReady: () => whyNotReady(view, node.status.standing), metrics: render },
    measures,
    withoutVotes: () => keeper.obstacle,
    ...waysIn,
    open: () => view.open(),
    answered: (timeoutMs) => admission.whenEmpty(timeoutMs),
    shutdown: () => shutdown.abort(toConnectError(rejected('SHUTTING_DOWN'), view.leaderId)),
    close: async () => {
      coordination.stop();
      backups.giveUp('the server stops');
      metrics?.stop();
      await logStore.close();
    },
  };
}

function gateOf({ serverId }: ServerOptions, state: ZnodeStateMachine, levels: FeatureLevels): LevelGate {
  return new LevelGate({
    level: () => state.rules.level,
    members: () => levels.with({ id: serverId, release: VERSION }),
  });
}

/** What clients are told of the data here. */
function connectView(view: ClusterView, state: ZnodeStateMachine, keeper: ClusterIdentity): void {
  view.obstacleSource = () => keeper.obstacle;
  keeper.onClaimed = (reason) => view.withhold(reason);
  // What is applied is committed. It is the first write of all, so that it is known before any other is answered.
  view.historySource = () => ({ id: state.rules.historyId, parent: state.rules.parentId });
}

/** Who is told of what was applied; the history first, since others ask for it. */
function connectState(
  digested: DigestedState,
  { keeper, levels, coordination }: { keeper: ClusterIdentity; levels: FeatureLevels; coordination: Coordination },
): void {
  digested.resultsWanted = () => coordination.resultsWanted;
  digested.onApplied = (results) => {
    keeper.onApplied();
    levels.onApplied();
    coordination.onApplied(results);
  };
}

/** The services by every protocol, all behind the same access control. */
function waysInto(
  services: RoutesDependencies,
  logger: Logger,
  accessControl: AccessControl,
  metrics: AdminSource['metrics'],
  spans: WrapHandler | undefined,
): Pick<ServerParts, 'handleHttp' | 'handleStream' | 'direct'> {
  const { options, view } = services;
  const readMaxBytes = messageBytesMax(options.limits);
  const arrivals = new ArrivingRequests({
    bytesMax: options.limits.requestBytesInFlightMax,
    timeoutMs: REQUEST_ARRIVES_MS,
  });
  const grpc = new PlainGrpc({ readMaxBytes, arrivals, logger, accessControl });
  addStreams(grpc, services);
  const serve = createHttpHandler({
    arrivals,
    accessControl,
    valueBytesMax: valueBytesPossible(options.limits),
    readMaxBytes,
    corsAllowedOrigins: options.corsAllowedOrigins,
    hosts: [...options.allowedHosts, options.host, ...[...options.members.values()].map(({ host }) => host)],
    logger,
    metrics,
    routes: (router) => addServices(guarded(wrapped(addToBoth(router, grpc), spans), accessControl), services),
  });
  return {
    handleHttp: (request, response) => {
      // So that nobody sends the next request on a connection that is about to end.
      if (view.stopping && response instanceof ServerResponse) response.shouldKeepAlive = false;
      serve(request, response);
    },
    handleStream: (stream, headers) => grpc.take(stream, headers),
    direct: { services: grpc, readMaxBytes, arrivals, accessControl },
  };
}

/** The streams of the hot path, beside Connect. */
function addStreams(
  grpc: PlainGrpc,
  parts: { unary: UnaryRequests; coordination: Coordination; shutdownSignal: AbortSignal },
): void {
  const { unary, coordination, shutdownSignal } = parts;
  const { hub, streams } = coordination;
  const context = {
    header: (zxid: Zxid): ResponseHeader => unary.header(zxid),
    leaderId: () => unary.leaderId,
    get valueBytesMax(): number {
      return unary.valueBytesMax;
    },
    writeBytesMax: unary.writeBytesMax,
  };
  grpc.addStream(`/${SessionService.typeName}/Attach`, (stream, permit) =>
    serveAttach(stream, streams, context, permit),
  );
  grpc.addStream(`/${SessionService.typeName}/Exchange`, (stream, permit) =>
    serveExchange(stream, streams, context, permit),
  );
  grpc.addStream(`/${WatchService.typeName}/Watch`, (stream, permit) =>
    serveWatch(stream, unary, hub, shutdownSignal, permit),
  );
}

function statusReader(
  options: ServerOptions,
  parts: {
    node: ConsensusNode<Result>;
    view: ClusterView;
    transport: TcpPeerTransport;
    state: ZnodeStateMachine;
    digested: DigestedState;
    coordination: Coordination;
    events: ServerEvents;
  },
): () => ServerStatus {
  const { node, view, transport, state, digested, coordination, events } = parts;
  const startedMs = performance.now();
  return () => {
    const status = node.status;
    return {
      ...status,
      serving: view.ready,
      peers: peersOf(options, status.peers, transport),
      serverId: options.serverId,
      clusterId: options.clusterId,
      version: VERSION,
      uptimeMs: performance.now() - startedMs,
      znodes: state.znodeCount,
      sessions: coordination.counts.sessions,
      sessionsAttached: coordination.counts.attached,
      watches: coordination.counts.watches,
      digest: state.digest,
      digests: digested.ring.points,
      stateVerdict: events.stateMemory.verdict,
      policy: events.accessControl().status,
      tls: events.tls(),
      reloadsFailed: events.reloads().flatMap(({ what, failed }) => (failed ? [what] : [])),
      history: view.history(),
      notServing: view.obstacle ?? '',
    };
  };
}

/** Writes that other servers send here because they take this one for the leader. */
function forwardHere(transport: TcpPeerTransport, propose: Propose): void {
  const encoder = new ResultEncoder();
  transport.onForward = (_from, operation, reply) => {
    propose(operation, (outcome) => {
      if (outcome.kind === 'applied') reply({ kind: 'result', result: encoder.encode(outcome.result) });
      else reply(outcome);
    });
  };
}

function quorumCheck(options: ServerOptions, transport: TcpPeerTransport): () => boolean {
  return () => {
    const reachable = [...options.members.keys()].filter((id) => id === options.serverId || transport.isConnected(id));
    return reachable.length * 2 > options.members.size;
  };
}

function createUnary(parts: {
  options: ServerOptions;
  view: ClusterView;
  state: ZnodeStateMachine;
  admission: Admission;
  access: SessionAccess;
  levelGate: LevelGate;
  node: ConsensusNode<Result>;
  propose: Propose;
  transport: TcpPeerTransport;
  quorumReachable: () => boolean;
  metrics: ServerMetrics | undefined;
}): UnaryRequests {
  const { options, view, state, admission, access, levelGate } = parts;
  const { node, propose, transport, quorumReachable, metrics } = parts;
  const { leaderGraceMs, requestTimeoutMs } = options.timing;
  const whenApplied: ConsensusNode<Result>['whenApplied'] = (zxid, done) => node.whenApplied(zxid, done);
  return new UnaryRequests({
    serverId: options.serverId,
    view,
    state,
    admission,
    access,
    levelGate,
    writeBytesMax: writeBytesMax(options.limits),
    requestTimeoutMs,
    onRequestEnd: (method, code, durationMs) => metrics?.onRequestEnd(method, code, durationMs),
    writePath: {
      view,
      propose,
      forward: (to, operation, done) => transport.forward(to, operation, done),
      whenApplied,
      quorumReachable,
      leaderGraceMs,
    },
    readPath: { view, readBarrier: (done) => node.readBarrier(done), whenApplied, quorumReachable, leaderGraceMs },
  });
}

function peersOf(
  options: ServerOptions,
  progress: readonly {
    readonly id: ServerId;
    readonly synced: boolean;
    readonly durable: PeerView['durable'];
    readonly lagBytes: number;
  }[],
  transport: TcpPeerTransport,
): PeerView[] {
  const known = new Map(progress.map((peer) => [peer.id, peer]));
  return [...options.members.keys()]
    .filter((id) => id !== options.serverId)
    .map((id) => ({
      id,
      connected: transport.isConnected(id),
      ...(known.get(id) ?? { synced: false, durable: undefined, lagBytes: 0 }),
    }));
}

/** A cluster of one that listens on any free port is reached at the one it got. */
function reachableMembers(options: ServerOptions, own: MemberAddress): Members {
  const configured = options.members.get(options.serverId);
  if (configured === undefined || configured.port !== 0) return options.members;
  return new Map([[options.serverId, { host: configured.host, port: own.port }]]);
}
