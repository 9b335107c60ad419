import {
  Code,
  ConnectError,
  createConnectRouter,
  createContextValues,
  type ConnectRouter,
  type ConnectRouterOptions,
} from '@connectrpc/connect';
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from '@connectrpc/connect-node';
import type { UniversalHandler } from '@connectrpc/connect/protocol';
import type { Permit } from '../../security/auth/permit.js';
import { PERMIT } from '../rpc/rpc-call.js';
import type { Logger } from '../../base/logger.js';
import { withTypedError } from './framework-errors.js';
import { fromGrpcWebText } from './grpc-web-text.js';
import type { HttpRequest, HttpResponse } from './http-types.js';
import { arriving } from './arriving.js';
import { dropFarDeadline } from './far-deadline.js';
import type { ArrivingRequests } from './arriving-requests.js';
import { bodyOf } from './request-body.js';

/** Options of `createRpcHandler`. */
export interface RpcHandlerOptions extends ConnectRouterOptions {
  readonly routes: (router: ConnectRouter) => void;
  readonly logger: Logger;
  readonly arrivals: ArrivingRequests;
}

/** The procedures. */
export interface RpcHandler {
  has(path: string): boolean;
  /** Serves a request for a path that it has. */
  serve(path: string, request: HttpRequest, response: HttpResponse, permit: Permit | undefined): void;
}

/**
 * Serves gRPC, gRPC-Web and Connect. As connect-node's own adapter, but: it never throws
 * (a `Host` header that is no host is enough for the other to end the process), it logs to our logger, and errors that Connect itself makes
 * (a message that cannot be decoded, or is too large) carry a typed detail like all others.
 */
export function createRpcHandler({ routes, logger, arrivals, ...options }: RpcHandlerOptions): RpcHandler {
  const router = createConnectRouter(options);
  routes(router);
  const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
  return {
    has: (path) => handlers.has(path),
    serve: (path, request, response, permit) => {
      const handler = handlers.get(path);
      if (handler === undefined) return;
      serve(handler, request, response, arrivals, permit).catch((error: unknown) =>
        onFailed(logger, handler, error, response),
      );
    },
  };
}

async function serve(
  handler: UniversalHandler,
  request: HttpRequest,
  response: HttpResponse,
  arrivals: ArrivingRequests,
  permit: Permit | undefined,
): Promise<void> {
  // HTTP/1.0 need not name a host, and no procedure asks for it.
  request.headers.host ??= 'localhost';
  const values = permit && createContextValues().set(PERMIT, permit);
  const universal = universalRequestFromNodeRequest(request, response, undefined, values);
  dropFarDeadline(universal.header);
  const streams = handler.method.methodKind === 'bidi_streaming' || handler.method.methodKind === 'client_streaming';
  universal.body = arriving(bodyOf(request), arrivals, streams);
  const toText = fromGrpcWebText(universal);
  const answer = await withTypedError(await handler(universal));
  if (answer.status === 405) answer.header?.set('allow', handler.allowedMethods.join(', '));
  await universalResponseToNodeResponse(toText?.(answer) ?? answer, response);
}

function onFailed(logger: Logger, handler: UniversalHandler, error: unknown, response: HttpResponse): void {
  // The caller went away while its answer was written: nothing failed here.
  if (response.destroyed || ConnectError.from(error).code === Code.Aborted) return;
  if (!response.headersSent) {
    response.writeHead(400, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ code: 'invalid_argument', message: 'the request cannot be read' }));
  } else {
    response.destroy();
  }
  logger.warn(
    { event: 'request_failed', method: handler.method.name, service: handler.service.typeName, error },
    'a request failed in transport',
  );
}
