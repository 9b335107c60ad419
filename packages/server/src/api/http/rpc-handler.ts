import type { Writable } from 'node:stream';
import {
  Code,
  ConnectError,
  createConnectRouter,
  createContextValues,
  type ConnectRouter,
  type ConnectRouterOptions,
} from '@connectrpc/connect';
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from '@connectrpc/connect-node';
import { createAsyncIterable, type UniversalHandler } from '@connectrpc/connect/protocol';
import { parseTimeout as parseConnectTimeout } from '@connectrpc/connect/protocol-connect';
import { parseTimeout as parseGrpcTimeout } from '@connectrpc/connect/protocol-grpc';
import { TIMER_MS_MAX } from '@zkl/wire';
import { unpooled } from '../../base/unpooled.js';
import type { Permit } from '../../security/auth/permit.js';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.js';
import { chargeCall, CONNECT_CALL_BYTES } from '../rpc/call-memory-accounting.js';
import { toConnectError } from '../rpc/connect-error.js';
import { ENCODED_RESPONSES, EncodedResponses } from '../rpc/pre-encoded-responses.js';
import { CALL_HOLDING, JSON_RESPONSE, PERMIT, REMOTE_ADDRESS, RpcCall } from '../rpc/call-context-values.js';
import { reportRefusal, type WrapHandler } from '../rpc/wrapped-router.js';
import { BINARY_OPTIONS, requestBytesMax } from '../rpc/request-decoding-limits.js';
import type { Logger } from '../../base/logging/logger.js';
import { checkBody, moveQueryToBody, type BodyRules } from './checked-body.js';
import { COMPRESSIONS, Decompressor } from './decompress.js';
import { withTypedError } from '../rpc/add-error-details.js';
import { fromGrpcWebText } from './grpc-web-text.js';
import type { HttpRequest, HttpResponse } from './http-types.js';
import { uploadsOf } from '../port/pings-during-upload.js';
import { limitedBody } from './partial-body-limits.js';
import type { PartialRequests } from '../rpc/partial-requests.js';
import { answeringAtOnce, bodyOf } from './request-body.js';

/** Node.js would queue 64 KiB of a response. In small chunks, those take over 1 MB of memory. */
const UNCHARGED_BYTES_MAX = 2048;

/** Options of `createRpcHandler`. */
export interface RpcHandlerOptions extends ConnectRouterOptions {
  readonly routes: (router: ConnectRouter) => void;
  /** The tracing middleware, for refused calls. All others reach it through their services. */
  readonly spans: WrapHandler | undefined;
  readonly logger: Logger;
  readonly partialRequests: PartialRequests;
  readonly readMaxBytes: number;
  readonly writeMaxBytes: number;
  /** Limit on the memory that the running calls of one caller gain by decompression, in bytes. */
  readonly expandedBytesMax: number;
}

/** Represents all clients of a server that identifies no callers. */
const WITHOUT_POLICY = {};

/** Serves the RPC methods through the Connect library. */
export interface RpcHandler {
  has(path: string): boolean;
  /** Serves a request. Does nothing unless `has(path)` is true. */
  serve(path: string, request: HttpRequest, response: HttpResponse, permit: Permit | undefined): void;
}

/**
 * Serves gRPC, gRPC-Web and Connect. It differs from connect-node's own adapter in four ways:
 *
 * - It never throws. In connect-node's adapter an invalid `Host` header crashes the process.
 * - It authorizes a call before it reads the body, and limits what decoding the body may cost.
 * - It logs to the server's logger.
 * - Errors that Connect raises itself, such as an undecodable or oversized message, carry a typed
 *   detail like all other errors.
 */
export function createRpcHandler({
  routes,
  spans,
  logger,
  partialRequests,
  expandedBytesMax,
  ...options
}: RpcHandlerOptions): RpcHandler {
  const router = createConnectRouter({
    ...options,
    acceptCompression: [...COMPRESSIONS],
    binaryOptions: BINARY_OPTIONS,
  });
  routes(router);
  const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
  // One for each caller, so that none can delay or throttle the others.
  const decompressors = new WeakMap<object, Decompressor>();
  const decompressorOf = (caller: object): Decompressor => {
    const decompressor = decompressors.get(caller) ?? new Decompressor(expandedBytesMax);
    decompressors.set(caller, decompressor);
    return decompressor;
  };
  return {
    has: (path) => handlers.has(path),
    serve: (path, request, response, permit) => {
      const handler = handlers.get(path);
      if (handler === undefined) return;
      const load = { bytes: CONNECT_CALL_BYTES, isStream: handler.method.methodKind !== 'unary' };
      const charged = chargeCall(response, request.socket, permit, load);
      const rules: BodyRules = {
        schema: handler.method.input,
        bytesMax: requestBytesMax(path, options.readMaxBytes),
        decompressor: decompressorOf(permit?.identity.caller ?? WITHOUT_POLICY),
        authorize: () => {
          const failure = permit?.checkBeforeBody(path) ?? charged.failure;
          if (failure === undefined) return;
          const refusal = toConnectError(failure, 0);
          reportRefusal(spans, new RpcCall(handler.method, undefined, permit, request.headers), refusal);
          throw refusal;
        },
      };
      const encoded = load.isStream
        ? new EncodedResponses(request.headers['content-type'] ?? '', options.writeMaxBytes)
        : undefined;
      serve(handler, request, response, partialRequests, permit, rules, charged.holding, encoded).catch(
        (error: unknown) => onFailed(logger, handler, error, response),
      );
    },
  };
}

async function serve(
  handler: UniversalHandler,
  request: HttpRequest,
  response: HttpResponse,
  partialRequests: PartialRequests,
  permit: Permit | undefined,
  rules: BodyRules,
  holding: ConnectionCharges,
  encoded: EncodedResponses | undefined,
): Promise<void> {
  // HTTP/1.0 allows a request without `Host`, but Connect needs one to build a URL. No service uses
  // it.
  request.headers.host ??= 'localhost';
  const values = createContextValues().set(PERMIT, permit).set(REMOTE_ADDRESS, request.socket.remoteAddress);
  values.set(CALL_HOLDING, holding).set(ENCODED_RESPONSES, encoded);
  const universal = universalRequestFromNodeRequest(request, response, undefined, values);
  dropOversizedTimeout(universal.header);
  const streams = handler.method.methodKind === 'bidi_streaming' || handler.method.methodKind === 'client_streaming';
  const uploads = 'stream' in request ? uploadsOf(request.stream) : undefined;
  universal.body = limitedBody(bodyOf(request), partialRequests, streams, uploads);
  const toText = fromGrpcWebText(universal);
  if (universal.method === 'GET' && handler.method.methodKind === 'unary' && handler.allowedMethods.includes('GET')) {
    moveQueryToBody(universal);
  }
  checkBody(universal, rules);
  const json: { body?: Uint8Array } = {};
  if (/^application\/json/i.test(universal.header.get('content-type') ?? '')) values.set(JSON_RESPONSE, json);
  const answer = await withTypedError(await handler(universal), handler.method.methodKind !== 'unary');
  if (answer.status === 200 && json.body !== undefined) {
    answer.header?.set('content-length', String(json.body.length));
    answer.body = createAsyncIterable([json.body]);
  }
  if (encoded !== undefined && answer.body !== undefined) answer.body = encoded.replaceIn(answer.body);
  if (answer.status === 405) answer.header?.set('allow', handler.allowedMethods.join(', '));
  const { body, ...head } = toText?.(answer) ?? answer;
  const sent = body ? { ...head, body: whileUnsent(body, response, holding) } : head;
  await universalResponseToNodeResponse(sent, answeringAtOnce(request, response));
}

/** Charges each chunk until the connection takes the next, twice: Connect keeps its source too. */
async function* whileUnsent(
  body: AsyncIterable<Uint8Array>,
  response: Writable,
  holding: ConnectionCharges,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of body) {
    holding.add('bufferedBytes', 2 * chunk.byteLength);
    const isBehind = response.writableLength > UNCHARGED_BYTES_MAX;
    yield unpooled(chunk);
    // The callback of an empty write runs when everything before it has been sent.
    if (isBehind) await new Promise((resolve) => response.write('', resolve));
    holding.add('bufferedBytes', -2 * chunk.byteLength);
  }
}

function onFailed(logger: Logger, handler: UniversalHandler, error: unknown, response: HttpResponse): void {
  // The client disconnected while the response was being written. That is not a server error.
  if (response.destroyed || ConnectError.from(error).code === Code.Canceled) return;
  if (!response.headersSent) {
    response.writeHead(400, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ code: 'invalid_argument', message: 'the request cannot be read' }));
  } else {
    response.destroy();
  }
  logger.warn(
    { event: 'request_failed', method: handler.method.name, service: handler.service.typeName, error },
    'a request could not be read, or its response could not be sent: if this repeats, check the client or proxy that calls this method',
  );
}

/**
 * Removes a timeout header whose value exceeds the range of `setTimeout`. Connect would set a timer
 * that overflows and cancels the call immediately. No deadline is needed then: the server's own
 * request timeout is much shorter, and a long-lived stream runs until its client closes it.
 */
function dropOversizedTimeout(header: Headers): void {
  const connect = parseConnectTimeout(header.get('connect-timeout-ms'), Number.MAX_VALUE);
  if ((connect.timeoutMs ?? 0) > TIMER_MS_MAX) header.delete('connect-timeout-ms');
  const grpc = parseGrpcTimeout(header.get('grpc-timeout'), Number.MAX_VALUE);
  if ((grpc.timeoutMs ?? 0) > TIMER_MS_MAX) header.delete('grpc-timeout');
}
