import { setMaxListeners } from 'node:events';
import { ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { SessionService, WatchService } from '@zkl/protocol';
import type { AdminSource } from '../api/admin/admin-port.ts';
import { whyNotReady } from '../api/admin/readiness.ts';
import type { DirectOptions } from '../api/direct/direct-connection.ts';
import { GrpcEngine } from '../api/grpc/grpc-engine.ts';
import { PartialRequests } from '../api/rpc/partial-requests.ts';
import { CallGate } from '../api/rpc/call-gate.ts';
import { consoleRoute } from '../api/http/console-route.ts';
import { BrowserGuard } from '../api/http/cors-and-host-guard.ts';
import { createHttpHandler } from '../api/http/http-handler.ts';
import type { HttpRequest, HttpResponse } from '../api/http/http-types.ts';
import { serveAttach, serveExchange } from '../api/grpc/attach-rpc.ts';
import { toConnectError } from '../api/rpc/connect-error.ts';
import { guarded } from '../api/rpc/guarded-router.ts';
import { serveWatch } from '../api/grpc/watch-rpc.ts';
import { wrapped, type WrapHandler } from '../api/rpc/wrapped-router.ts';
import { addServices, type RoutesDependencies, type StreamHandlers } from '../api/services/routes.ts';
import { UnaryRequests } from '../api/services/unary-requests.ts';
import { ZooKeeperPort, type ZooKeeperModule } from '../api/zookeeper/zookeeper-port.ts';
import { rejected } from '../base/errors/request-failure.ts';
import { countJobs } from '../metrics/count-jobs.ts';
import type { ServerMetrics } from '../metrics/metrics.ts';
import { messageBytesMax, valueBytesPossible } from '../options/message-sizes.ts';
import type { RunContext } from './server-context.ts';
import { diagnosticsReader } from './server-diagnostics.ts';
import type { DataLayers } from './server-layers.ts';

/** A started request must arrive completely within this time, as the port requires for HTTP/1.1. */
export const REQUEST_ARRIVES_MS = 60_000;

/** The entry points of the client API, which the listening ports call. */
export interface Api {
  readonly handleHttp: (request: HttpRequest, response: HttpResponse) => void;
  /** Sees each HTTP/2 request first. Returns false for a request that `handleHttp` must serve. */
  readonly handleStream: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => boolean;
  /** What connections that use zkl's own framing instead of HTTP/2 need. */
  readonly direct: DirectOptions;
  readonly zookeeper: ZooKeeperPort;
  readonly admin: AdminSource;
  /** Closes all open streams with `SHUTTING_DOWN`. */
  readonly closeStreams: () => void;
}

/** The parts that exist only if an option asks for them. */
interface OptionalParts {
  readonly metrics: ServerMetrics | undefined;
  readonly spans: WrapHandler | undefined;
  readonly zookeeper: ZooKeeperModule | undefined;
}

/** Builds the client API: the same services over every protocol, behind one access control. */
export function composeApi(
  context: RunContext,
  layers: DataLayers,
  { metrics, spans, zookeeper: zookeeperModule }: OptionalParts,
): Api {
  const { options, logger, accessControl } = context;
  const { membership, view } = layers.replica;
  const shutdown = new AbortController();
  // Each open stream listens to this signal, so many listeners are not a leak.
  setMaxListeners(0, shutdown.signal);
  const services = serviceDependencies(context, layers, metrics, shutdown.signal);
  const readMaxBytes = messageBytesMax(options.limits);
  const partialRequests = new PartialRequests({
    bytesMax: options.limits.requestBytesInFlightMax,
    timeoutMs: REQUEST_ARRIVES_MS,
  });
  const expandedBytesMax = options.limits.requestBytesInFlightMax;
  const gate = new CallGate({ accessControl, spans, partialRequests, readMaxBytes, expandedBytesMax });
  const hosts = [...options.allowedHosts, options.host, options.ownAddress.host];
  const guard = new BrowserGuard({ corsAllowedOrigins: options.corsAllowedOrigins, hosts, membership });
  const grpc = new GrpcEngine(gate, guard, logger);
  const handlers = streamHandlers(services);
  grpc.addStream(`/${SessionService.typeName}/Attach`, handlers.attach);
  grpc.addStream(`/${SessionService.typeName}/Exchange`, handlers.exchange);
  grpc.addStream(`/${WatchService.typeName}/Watch`, handlers.watch);
  const renderMetrics = options.metrics ? metrics?.render.bind(metrics) : undefined;
  const serve = createHttpHandler({
    gate,
    guard,
    valueBytesMax: valueBytesPossible(options.limits),
    logger,
    metrics: renderMetrics,
    serveConsole: consoleRoute(options.console, () => accessControl.status.openToEverybody),
    routes: (router) => addServices(guarded(wrapped(grpc.alongside(router), spans), accessControl), services, handlers),
  });
  context.dependencies.onCalls?.(grpc);
  const limits = context.dependencies.bounds?.zookeeper;
  const zookeeper = new ZooKeeperPort(
    { ...layers, options, logger, accessControl, partialRequests, limits },
    zookeeperModule,
  );
  return {
    handleHttp: (request, response) => {
      // Keeps the client from sending its next request on a connection that is about to close.
      if (view.stopping && response instanceof ServerResponse) response.shouldKeepAlive = false;
      serve(request, response);
    },
    handleStream: (stream, headers) => grpc.take(stream, headers),
    direct: { services: grpc, readMaxBytes, partialRequests, accessControl },
    zookeeper,
    admin: {
      whyNotReady: () => whyNotReady(layers.replica),
      metrics: renderMetrics,
    },
    closeStreams: () => {
      zookeeper.stop();
      shutdown.abort(toConnectError(rejected('SHUTTING_DOWN'), view.leaderId));
    },
  };
}

function serviceDependencies(
  context: RunContext,
  layers: DataLayers,
  metrics: ServerMetrics | undefined,
  shutdownSignal: AbortSignal,
): RoutesDependencies {
  const { options } = context;
  const { levelGate, state } = layers.replica;
  const unary = new UnaryRequests({
    // Unary requests reach the leader in the same way as the requests of a session stream.
    ...layers.coordination.streams,
    levelGate,
    serverId: options.serverId,
    requestTimeoutMs: options.timing.requestTimeoutMs,
    onRequestEnd: (method, code, durationMs) => metrics?.onRequestEnd(method, code, durationMs),
  });
  return {
    options,
    coordination: layers.coordination,
    backups: layers.backups,
    status: layers.status,
    diagnostics: diagnosticsReader(context, layers),
    onDefect: (error) =>
      context.logger.error({ event: 'defect', error }, 'the data could not be checked; this is a bug in zkl'),
    findJobProblems: (isWanted, onProblems) => countJobs(state, isWanted, onProblems),
    unary,
    replica: layers.replica,
    ownPort: () => context.ownAddress().port,
    shutdownSignal,
  };
}

function streamHandlers({ unary, coordination, shutdownSignal }: RoutesDependencies): StreamHandlers {
  const { streams } = coordination;
  return {
    attach: (stream, permit) => serveAttach(stream, streams, unary, permit),
    exchange: (stream, permit) => serveExchange(stream, streams, unary, permit),
    watch: (stream, permit) => serveWatch(stream, unary, streams, shutdownSignal, permit),
  };
}
