import type { Http2Stream } from 'node:http2';
import type { Writable } from 'node:stream';
import { Code, ConnectError, createConnectRouter, createContextValues } from '@connectrpc/connect';
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from '@connectrpc/connect-node';
import { createAsyncIterable, type UniversalHandler, type UniversalServerResponse } from '@connectrpc/connect/protocol';
import { parseTimeout as parseConnectTimeout } from '@connectrpc/connect/protocol-connect';
import { parseTimeout as parseGrpcTimeout } from '@connectrpc/connect/protocol-grpc';
import { TIMER_MS_MAX } from '@zkl/wire';
import { unpooled } from '../../base/unpooled.ts';
import type { Permit } from '../../security/auth/permit.ts';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import type { CallGate } from '../rpc/call-gate.ts';
import { CONNECT_CALL_BYTES } from '../rpc/call-memory-accounting.ts';
import { reserveReply, whileClientReads } from '../rpc/large-reply-backpressure.ts';
import { ENCODED_RESPONSES, EncodedResponses } from '../rpc/pre-encoded-responses.ts';
import { CALL, CALL_HOLDING, JSON_RESPONSE, RpcCall } from '../rpc/call-context-values.ts';
import { BINARY_OPTIONS, requestBytesMax } from '../rpc/request-decoding-limits.ts';
import type { Router } from '../rpc/wrapped-router.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { checkBody, moveQueryToBody } from './checked-body.ts';
import { COMPRESSIONS } from '../rpc/decompress.ts';
import { withTypedError } from '../rpc/add-error-details.ts';
import { fromGrpcWebText } from './grpc-web-text.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';
import { uploadsOf } from '../port/pings-during-upload.ts';
import { limitedBody } from './partial-body-limits.ts';
import { answeringAtOnce } from './request-body.ts';

type Chunks = AsyncIterable<Uint8Array>;

/** An unsent response is in memory twice, because Connect keeps its source too. */
const COPIES = 2;

/** Node.js would queue 64 KiB of a response. In small chunks, those take over 1 MB of memory. */
const UNCHARGED_BYTES_MAX = 2048;

/**
 * Space allowed in a response besides one value. A page of children holds up to a megabyte plus one
 * more child, a third more as base64 in JSON, and possibly many names.
 */
const PAGE_OVERHEAD_BYTES = 8 * 1024 * 1024;

/** Options of `createRpcHandlers`. */
export interface RpcHandlerOptions {
  readonly routes: (router: Router) => void;
  readonly gate: CallGate;
  readonly logger: Logger;
  readonly valueBytesMax: number;
}

/** Serves one RPC method through the Connect library. */
type RpcHandler = (request: HttpRequest, response: HttpResponse, permit: Permit | undefined) => void;

/**
 * Serves Connect, gRPC-Web, and gRPC with JSON messages. It differs from connect-node's own adapter
 * in three ways:
 *
 * - It authorizes a call before it reads the body, and limits what decoding the body may cost.
 * - It logs to the server's logger.
 * - Errors that Connect raises itself, such as an undecodable or oversized message, carry a typed
 *   detail like all other errors.
 */
export function createRpcHandlers({ routes, gate, logger, valueBytesMax }: RpcHandlerOptions): Map<string, RpcHandler> {
  const writeMaxBytes = Math.ceil((valueBytesMax * 4) / 3) + PAGE_OVERHEAD_BYTES;
  const router = createConnectRouter({
    writeMaxBytes,
    // Accept compressed requests, but never compress responses: within a data centre the CPU time
    // costs more than the bandwidth saves.
    compressMinBytes: 0xffff_ffff,
    jsonOptions: { ignoreUnknownFields: false },
    readMaxBytes: gate.options.readMaxBytes,
    acceptCompression: COMPRESSIONS,
    binaryOptions: BINARY_OPTIONS,
  });
  routes(router);
  const handlers = new Map<string, RpcHandler>();
  for (const handler of router.handlers) {
    handlers.set(handler.requestPath, (request, response, permit) => {
      serve(handler, request, response, permit, gate, writeMaxBytes).catch((error: unknown) =>
        onFailed(logger, handler, error, response),
      );
    });
  }
  return handlers;
}

async function serve(
  handler: UniversalHandler,
  request: HttpRequest,
  response: HttpResponse,
  permit: Permit | undefined,
  gate: CallGate,
  writeMaxBytes: number,
): Promise<void> {
  const { method, requestPath } = handler;
  const call = new RpcCall(method, undefined, permit, request.headers);
  call.address = request.socket.remoteAddress;
  const { holding, authorize } = gate.admit(response, request.socket, requestPath, call, CONNECT_CALL_BYTES);
  const isUnary = method.methodKind === 'unary';
  const encoded = isUnary ? undefined : new EncodedResponses(request.headers['content-type'] ?? '', writeMaxBytes);
  const values = createContextValues().set(CALL, call).set(CALL_HOLDING, holding).set(ENCODED_RESPONSES, encoded);
  const universal = universalRequestFromNodeRequest(request, response, undefined, values);
  dropOversizedTimeout(universal.header);
  const streams = method.methodKind === 'bidi_streaming' || method.methodKind === 'client_streaming';
  const stream = 'stream' in request ? request.stream : undefined;
  const { partialRequests, readMaxBytes } = gate.options;
  universal.body = limitedBody(universal.body as Chunks, partialRequests, streams, stream && uploadsOf(stream));
  const toText = fromGrpcWebText(universal);
  const isUnaryRead = isUnary && handler.allowedMethods.includes('GET');
  if (universal.method === 'GET' && isUnaryRead) moveQueryToBody(universal);
  checkBody(universal, {
    schema: method.input,
    bytesMax: requestBytesMax(requestPath, readMaxBytes),
    decompressor: gate.decompressorOf(permit),
    authorize,
  });
  const respond = async (body: Chunks): Promise<UniversalServerResponse> => {
    const json: { body?: Uint8Array } = {};
    if (/^application\/json/i.test(universal.header.get('content-type') ?? '')) values.set(JSON_RESPONSE, json);
    const answer = await withTypedError(await handler({ ...universal, body }), !isUnary);
    values.delete(JSON_RESPONSE);
    if (answer.status !== 200 || json.body === undefined) return answer;
    answer.header?.set('content-length', String(json.body.length));
    return { ...answer, body: createAsyncIterable([json.body]) };
  };
  const answer = await (stream !== undefined && isUnaryRead
    ? withinWindow(stream, handler, holding, universal.body as Chunks, respond)
    : respond(universal.body as Chunks));
  if (answer === undefined) return;
  if (encoded !== undefined && answer.body !== undefined) answer.body = encoded.replaceIn(answer.body);
  if (answer.status === 405) answer.header?.set('allow', handler.allowedMethods.join(', '));
  const { body, ...head } = toText?.(answer) ?? answer;
  const sent = body ? { ...head, body: whileUnsent(body, response, holding) } : head;
  await universalResponseToNodeResponse(sent, answeringAtOnce(request, response));
}

/**
 * Serves a read. If its reply does not fit the connection's `ReplyWindow`, drops it, waits, and
 * runs the read again. Returns undefined if the client has left meanwhile.
 */
async function withinWindow(
  stream: Http2Stream,
  { method }: UniversalHandler,
  holding: ConnectionCharges,
  body: Chunks,
  respond: (body: Chunks) => Promise<UniversalServerResponse>,
): Promise<UniversalServerResponse | undefined> {
  const request: Uint8Array[] = [];
  async function* recorded(): Chunks {
    for await (const chunk of body) {
      request.push(chunk);
      yield chunk;
    }
  }
  // A function of its own, because a suspended function would keep the dropped reply in memory.
  const attempt = async (): Promise<UniversalServerResponse | { readonly space: Promise<void> }> => {
    const answer = await respond(recorded());
    if (answer.body === undefined) return answer;
    const reply: Uint8Array[] = [];
    for await (const chunk of answer.body) reply.push(chunk);
    const space = reserveReply(stream, method, COPIES * bytesOf(reply));
    return space === undefined ? { ...answer, body: createAsyncIterable(reply) } : { space };
  };
  const first = await attempt();
  if (!('space' in first)) return first;
  holding.add('bufferedBytes', bytesOf(request));
  await whileClientReads(stream, first.space);
  return stream.destroyed ? undefined : respond(createAsyncIterable(request));
}

function bytesOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, chunk) => sum + chunk.byteLength, 0);
}

/** Charges each chunk until the connection takes the next. */
async function* whileUnsent(body: Chunks, response: Writable, holding: ConnectionCharges): Chunks {
  for await (const chunk of body) {
    holding.add('bufferedBytes', COPIES * chunk.byteLength);
    const isBehind = response.writableLength > UNCHARGED_BYTES_MAX;
    yield unpooled(chunk);
    // The callback of an empty write runs when everything before it has been sent.
    if (isBehind) await new Promise((resolve) => response.write('', resolve));
    holding.add('bufferedBytes', -COPIES * chunk.byteLength);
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
