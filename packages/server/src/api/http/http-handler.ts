import { Code } from '@connectrpc/connect';
import type { Permit } from '../../security/auth/permit.ts';
import type { Failure } from '../../base/errors/request-failure.ts';
import type { BrowserGuard } from './cors-and-host-guard.ts';
import { isConsolePath, type ServeConsole } from './console-route.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';
import { serveMetrics, type RenderMetrics } from './metrics-route.ts';
import { discardRest } from './request-body.ts';
import { targetOf } from './request-target.ts';
import { createRpcHandlers, type RpcHandlerOptions } from './rpc-handler.ts';
import { NO_METHOD } from '../rpc/connect-error.ts';

/** Options of `createHttpHandler`. */
export interface HttpHandlerOptions extends RpcHandlerOptions {
  readonly guard: BrowserGuard;
  /** Undefined if `/metrics` is not served. */
  readonly metrics: RenderMetrics | undefined;
  readonly serveConsole: ServeConsole;
}

/**
 * Creates the handler for HTTP requests on the client port that the gRPC engine does not take.
 *
 * curl, browsers and gRPC tools must reach the same services under the same rules. So each request
 * first passes the browser guard (CORS, DNS rebinding), then its caller is identified, and then it
 * goes to an RPC service (Connect or gRPC-Web) or to `/metrics`.
 */
export function createHttpHandler(options: HttpHandlerOptions): (request: HttpRequest, response: HttpResponse) => void {
  const { gate, guard, metrics } = options;
  const rpc = createRpcHandlers(options);
  const serve = (path: string, request: HttpRequest, response: HttpResponse, permit: Permit | undefined): void => {
    if (request.socket.destroyed) return;
    const serveRpc = rpc.get(path);
    if (serveRpc !== undefined) return serveRpc(request, response, permit);
    if (path !== '/metrics' || metrics === undefined) return notFound(path, request, response);
    const failure = permit?.checkMethod(path);
    if (failure === undefined) void serveMetrics(metrics, request, response);
    else refuse(response, failure);
  };
  return (request, response) => {
    response.on('error', () => undefined);
    response.once('finish', () => discardRest(request));
    const target = targetOf(request);
    const { path } = target;
    if (isConsolePath(path) && (request.method === 'GET' || request.method === 'HEAD')) {
      // The console's files hold no data, so they need no credentials.
      const isAdmitted = gate.ungrantedCalls.add(response) && guard.handleFile(response, target) === 'pass';
      return isAdmitted ? options.serveConsole(path, request, response) : undefined;
    }
    if (guard.handle(request, response, target, rpc.has(path)) === 'done')
      return void gate.ungrantedCalls.add(response);
    // Responses depend on the caller's grants, so no HTTP cache may serve them to another caller.
    if (gate.options.accessControl.isActive && request.method === 'GET')
      response.setHeader('cache-control', 'no-store');
    gate.identify(response, request.socket, request.headers, (permit) => serve(path, request, response, permit));
  };
}

function refuse(response: HttpResponse, { code, message }: Failure): void {
  const isUnknown = code === 'CREDENTIALS_REFUSED';
  response.writeHead(isUnknown ? 401 : 403, { 'content-type': 'application/json', 'www-authenticate': 'Bearer' });
  response.end(
    JSON.stringify({ code: isUnknown ? 'unauthenticated' : 'permission_denied', message: `${code}: ${message}` }),
  );
}

const NO_PROBE = 'this is the client port; /readyz and /livez are served at the address in the option adminAddress';

function notFound(path: string, request: HttpRequest, response: HttpResponse): void {
  const contentType = request.headers['content-type'] ?? '';
  if (contentType.startsWith('application/grpc')) {
    // Report it as a gRPC status. A gRPC client would take a 404 to mean that the server does not
    // speak gRPC.
    const status = { 'grpc-status': String(Code.Unimplemented), 'grpc-message': NO_METHOD };
    const isWeb = contentType.startsWith('application/grpc-web');
    response.writeHead(200, { 'content-type': contentType, ...(isWeb ? status : {}) });
    if (!isWeb) response.addTrailers(status);
    response.end();
    return;
  }
  response.writeHead(404, { 'content-type': 'application/json' });
  const message = path === '/readyz' || path === '/livez' ? NO_PROBE : NO_METHOD;
  response.end(JSON.stringify({ code: 'unimplemented', message }));
}
