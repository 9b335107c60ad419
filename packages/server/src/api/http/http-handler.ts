import { Code } from '@connectrpc/connect';
import type { AccessControl } from '../../security/auth/access-control.js';
import { authorizationOf } from '../../security/auth/bearer-tokens.js';
import type { Permit } from '../../security/auth/permit.js';
import type { Failure } from '../../base/errors/request-failure.js';
import { BrowserGuard, type BrowserGuardOptions } from './cors-and-host-guard.js';
import { isConsolePath, type ServeConsole } from './console-route.js';
import type { HttpRequest, HttpResponse } from './http-types.js';
import { discardRest, endWithAnswer } from './request-body.js';
import { targetOf } from './request-target.js';
import { createRpcHandler, type RpcHandlerOptions } from './rpc-handler.js';
import type { UngrantedCalls } from '../rpc/unauthorized-call-limit.js';

/** A plain HTTP endpoint on the client port, such as `/metrics`. */
export interface HttpRoute {
  /** Matched exactly. Under a policy, a path without an entry in `METHOD_NEEDS` is refused. */
  readonly path: string;
  /**
   * Called for any HTTP method, once the request has passed the browser guard and access control.
   */
  readonly serve: (request: HttpRequest, response: HttpResponse) => void;
}

/** Options of `createHttpHandler`. */
export interface HttpHandlerOptions
  extends
    Pick<RpcHandlerOptions, 'routes' | 'spans' | 'logger' | 'partialRequests' | 'expandedBytesMax'>,
    BrowserGuardOptions {
  readonly accessControl: AccessControl;
  readonly ungrantedCalls: UngrantedCalls;
  readonly valueBytesMax: number;
  /** Size limit of one request message, in bytes. */
  readonly readMaxBytes: number;
  /** The paths that are served in addition to the RPC services. */
  readonly httpRoutes: readonly HttpRoute[];
  readonly serveConsole: ServeConsole;
}

/**
 * Space allowed in a response besides one value. A page of children holds up to a megabyte plus one
 * more child, a third more as base64 in JSON, and possibly many names.
 */
const PAGE_OVERHEAD_BYTES = 8 * 1024 * 1024;

/**
 * Creates the handler for HTTP requests on the client port, except those that the gRPC fast path
 * takes.
 *
 * curl, browsers and gRPC tools must reach the same services under the same rules. So each request
 * first passes the browser guard (CORS, DNS rebinding), then its caller is identified, and then it
 * goes to an RPC service (Connect, gRPC or gRPC-Web) or to a plain route such as `/metrics`.
 */
export function createHttpHandler(options: HttpHandlerOptions): (request: HttpRequest, response: HttpResponse) => void {
  const base64Bytes = Math.ceil((options.valueBytesMax * 4) / 3);
  const rpc = createRpcHandler({
    routes: options.routes,
    spans: options.spans,
    logger: options.logger,
    partialRequests: options.partialRequests,
    readMaxBytes: options.readMaxBytes,
    expandedBytesMax: options.expandedBytesMax,
    writeMaxBytes: base64Bytes + PAGE_OVERHEAD_BYTES,
    // Accept compressed requests, but never compress responses: within a data centre the CPU time
    // costs more than the bandwidth saves.
    compressMinBytes: 0xffff_ffff,
    jsonOptions: { ignoreUnknownFields: false },
  });
  const guard = new BrowserGuard(options);
  const serve = (path: string, request: HttpRequest, response: HttpResponse, permit: Permit | undefined): void => {
    if (!options.ungrantedCalls.addIfStranger(response, permit)) return;
    if (rpc.has(path)) return rpc.serve(path, request, response, permit);
    const route = options.httpRoutes.find((candidate) => candidate.path === path);
    if (route === undefined) return notFound(path, request, response);
    const failure = permit?.checkMethod(path);
    if (failure === undefined) route.serve(request, response);
    else refuse(response, failure);
  };
  return (request, response) => {
    response.on('error', () => undefined);
    response.once('finish', () => discardRest(request));
    endWithAnswer(request);
    const target = targetOf(request);
    const { path } = target;
    if (isConsolePath(path) && (request.method === 'GET' || request.method === 'HEAD')) {
      // The console's files hold no data, so they need no credentials.
      const isAdmitted = options.ungrantedCalls.add(response) && guard.handleFile(response, target) === 'pass';
      return isAdmitted ? options.serveConsole(path, request, response) : undefined;
    }
    if (guard.handle(request, response, target, rpc.has(path)) === 'done')
      return void options.ungrantedCalls.add(response);
    const { accessControl } = options;
    if (!accessControl.isActive) return serve(path, request, response, undefined);
    // Responses depend on the caller's grants, so no HTTP cache may serve them to another caller.
    if (request.method === 'GET') response.setHeader('cache-control', 'no-store');
    const permit = accessControl.ofRequest(request.socket, authorizationOf(request.headers));
    if (!(permit instanceof Promise)) return serve(path, request, response, permit);
    void permit.then((checked) => {
      // Skip a client that disconnected while its token was verified: nothing would ever close its
      // stream.
      if (!request.socket.destroyed) serve(path, request, response, checked);
    });
  };
}

function refuse(response: HttpResponse, { code, message }: Failure): void {
  const isUnknown = code === 'CREDENTIALS_REFUSED';
  response.writeHead(isUnknown ? 401 : 403, { 'content-type': 'application/json', 'www-authenticate': 'Bearer' });
  response.end(
    JSON.stringify({ code: isUnknown ? 'unauthenticated' : 'permission_denied', message: `${code}: ${message}` }),
  );
}

const NO_PROCEDURE = 'there is no such method; use gRPC reflection to list the available methods';
const NO_PROBE = 'this is the client port; /readyz and /livez are served at the address in the option adminAddress';

function notFound(path: string, request: HttpRequest, response: HttpResponse): void {
  const contentType = request.headers['content-type'] ?? '';
  if (contentType.startsWith('application/grpc')) {
    // Report it as a gRPC status. A gRPC client would take a 404 to mean that the server does not
    // speak gRPC.
    const status = { 'grpc-status': String(Code.Unimplemented), 'grpc-message': NO_PROCEDURE };
    const isWeb = contentType.startsWith('application/grpc-web');
    response.writeHead(200, { 'content-type': contentType, ...(isWeb ? status : {}) });
    if (!isWeb) response.addTrailers(status);
    response.end();
    return;
  }
  response.writeHead(404, { 'content-type': 'application/json' });
  const message = path === '/readyz' || path === '/livez' ? NO_PROBE : NO_PROCEDURE;
  response.end(JSON.stringify({ code: 'unimplemented', message }));
}
