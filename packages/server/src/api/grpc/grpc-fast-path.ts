import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { create, isMessage, toBinary, type DescMethodUnary, type DescService, type Message } from '@bufbuild/protobuf';
import { MethodOptions_IdempotencyLevel as Idempotency } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from '@connectrpc/connect';
import { parseTimeout } from '@connectrpc/connect/protocol-grpc';
import type { AccessControl } from '../../security/auth/access-control.js';
import type { Permit } from '../../security/auth/permit.js';
import { chargeCall, STREAM_BYTES } from '../rpc/call-memory-accounting.js';
import { toConnectError } from '../rpc/connect-error.js';
import type { PartialRequests } from '../rpc/partial-requests.js';
import type { UngrantedCalls } from '../rpc/unauthorized-call-limit.js';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.js';
import { rejected, type Failure } from '../../base/errors/request-failure.js';
import type { Logger } from '../../base/logging/logger.js';
import { frameOf, readMessage } from './grpc-body.js';
import { decodeRequest, requestBytesMax, UNGRANTED_BYTES_MAX } from '../rpc/request-decoding-limits.js';
import { RpcCall } from '../rpc/call-context-values.js';
import { refusalOf, type CallAnswer, type RpcCalls } from '../rpc/rpc-call-dispatch.js';
import type { OpenStream, RpcStream } from '../rpc/rpc-stream.js';
import { reportRefusal, type WrapHandler } from '../rpc/wrapped-router.js';
import { GrpcStream } from './grpc-stream.js';
import { LARGE_REPLY_BYTES, ReplyWindow } from './large-reply-backpressure.js';
import { trailersOf } from './trailers.js';

/** Options of `GrpcFastPath`. */
export interface GrpcFastPathOptions {
  /** Size limit of one request message, in bytes. */
  readonly readMaxBytes: number;
  readonly partialRequests: PartialRequests;
  readonly ungrantedCalls: UngrantedCalls;
  /** The tracing middleware, for refused calls. All others reach it through their services. */
  readonly spans: WrapHandler | undefined;
  readonly logger: Logger;
  readonly accessControl: AccessControl;
}

interface UnaryMethod {
  readonly desc: DescMethodUnary;
  readonly call: (request: Message, context: HandlerContext) => Promise<Message> | Message;
}

/**
 * Largest accepted `grpc-timeout`. A call with a larger one is left to Connect, which rejects it.
 */
const TIMEOUT_MS_MAX = 2 ** 53;

const REPLY_HEADERS: OutgoingHttpHeaders = { ':status': 200, 'content-type': 'application/grpc+proto' };
/**
 * Response options. `sendDate` is off because gRPC does not need the `date` header that Node.js
 * would add to every response.
 */
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const OK_TRAILERS: OutgoingHttpHeaders = { 'grpc-status': '0' };
const CONTENT_TYPES: ReadonlySet<string | undefined> = new Set(['application/grpc', 'application/grpc+proto']);

/**
 * The fast path for gRPC. The adapters between node:http2 and the Connect library cost several
 * times the CPU time of the call itself, so this class serves unary and streaming calls on raw
 * HTTP/2 streams. It calls the same service implementations and gives the same responses.
 *
 * It handles only what gRPC clients send by default: uncompressed binary protobuf. Everything else
 * (JSON, compression, other protocols, browsers) falls back to Connect, invisibly to the client.
 */
export class GrpcFastPath implements RpcCalls {
  readonly #options: GrpcFastPathOptions;
  readonly #methods = new Map<string, UnaryMethod>();
  readonly #streams = new Map<string, OpenStream>();
  readonly #windows = new WeakMap<object, ReplyWindow>();

  constructor(options: GrpcFastPathOptions) {
    this.#options = options;
  }

  /**
   * Registers the unary methods of a service. The implementation may use only those members of the
   * handler context that `RpcContext` has.
   */
  add<S extends DescService>(service: S, implementation: Partial<ServiceImpl<S>>): void {
    for (const desc of service.methods) {
      const call = implementation[desc.localName as keyof ServiceImpl<S>] as UnaryMethod['call'] | undefined;
      if (desc.methodKind !== 'unary' || call === undefined) continue;
      this.#methods.set(`/${service.typeName}/${desc.name}`, { desc: desc as DescMethodUnary, call });
    }
  }

  /**
   * Registers a streaming method. `open` is called for each authorised call, and must call
   * `RpcStream.open`. HTTP/2 calls with a deadline are left to Connect.
   */
  addStream(path: string, open: OpenStream): void {
    this.#streams.set(path, (stream, permit) => {
      const failure = permit?.checkMethod(path);
      return failure === undefined ? open(stream, permit) : refuse(stream, failure);
    });
  }

  isStream(path: string): boolean {
    return this.#streams.has(path);
  }

  /**
   * Serves a unary call whose request message another transport, such as a direct connection, has
   * already read.
   */
  call(
    path: string,
    message: Uint8Array,
    timeoutMs: number | undefined,
    done: (answer: CallAnswer) => void,
    permit = this.#options.accessControl.ofConnection(undefined),
    address?: string,
  ): () => void {
    const method = this.#methods.get(path);
    if (method === undefined) {
      queueMicrotask(() => done({ kind: 'unimplemented' }));
      return () => undefined;
    }
    const call = new RpcCall(method.desc, timeoutMs, permit);
    call.address = address;
    const isTooLarge = message.byteLength > requestBytesMax(path, this.#options.readMaxBytes);
    const failure = permit?.checkBeforeBody(path) ?? (isTooLarge ? rejected('MESSAGE_TOO_LARGE') : undefined);
    const answer = failure ? Promise.reject(toConnectError(failure, 0)) : this.#answer(method, message, call);
    answer.then(
      (reply) => done({ kind: 'answer', message: reply }),
      (error: unknown) => done(refusalOf(error as ConnectError)),
    );
    return () => call.signal.abort();
  }

  /**
   * Serves a streaming call of another transport. Returns false if `path` is no streaming method.
   */
  stream(path: string, stream: RpcStream, permit = this.#options.accessControl.ofConnection(undefined)): boolean {
    const open = this.#streams.get(path);
    open?.(stream, permit);
    return open !== undefined;
  }

  /**
   * Serves an HTTP/2 request if the fast path supports it. Otherwise returns false and leaves the
   * stream untouched for Connect.
   */
  take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    if (!isPlain(headers) || stream.session === undefined) return false;
    const { accessControl } = this.#options;
    const permit = accessControl.isActive
      ? accessControl.ofRequest(stream.session?.socket, headers.authorization)
      : undefined;
    // A signed token seen for the first time is verified asynchronously, so that call falls back to
    // Connect. The result is cached for later calls.
    if (permit instanceof Promise || !this.#take(stream, headers, permit)) return false;
    this.#options.ungrantedCalls.addIfStranger(stream, permit);
    return true;
  }

  #take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, permit: Permit | undefined): boolean {
    const path = headers[':path'] ?? '';
    const open = this.#streams.get(path);
    const { socket } = stream.session!;
    if (open !== undefined && headers['grpc-timeout'] === undefined) {
      const { holding, failure } = chargeCall(stream, socket, permit, { bytes: STREAM_BYTES, isStream: true });
      const rpc = new GrpcStream(stream, this.#options, holding);
      if (failure === undefined) open(rpc, permit);
      else refuse(rpc, failure);
      return true;
    }
    const method = this.#methods.get(path);
    if (method === undefined) return false;
    const timeout = parseTimeout((headers['grpc-timeout'] as string | null) ?? null, TIMEOUT_MS_MAX);
    if (timeout.error !== undefined) return false;
    // A stream error only means that the client is gone. The `close` listener cancels the call.
    stream.on('error', ignore);
    const call = new RpcCall(method.desc, timeout.timeoutMs, permit, headers);
    call.address = socket.remoteAddress;
    const charged = chargeCall(stream, socket, permit, { bytes: STREAM_BYTES, isStream: false });
    // Cancel on `close`, not on `aborted`, which Node.js omits once the request was sent in full.
    // After a normal response the abort is harmless, because the signal has no listeners left.
    const onClose = (): void => call.signal.abort();
    const failure = permit?.checkBeforeBody(path) ?? charged.failure;
    const refusal = failure && toConnectError(failure, 0);
    if (refusal !== undefined) reportRefusal(this.#options.spans, call, refusal);
    // A short body is awaited even if the call is refused, which saves resetting the stream.
    const bytesMax = refusal === undefined ? requestBytesMax(path, this.#options.readMaxBytes) : UNGRANTED_BYTES_MAX;
    readMessage(stream, bytesMax, this.#options.partialRequests, onClose, (message, error) => {
      if (refusal !== undefined) fail(stream, refusal);
      else if (message === undefined)
        fail(stream, error ?? new ConnectError('the call has no request message', Code.InvalidArgument));
      else void this.#serve(stream, method, message, call, charged.holding);
    });
    return true;
  }

  async #serve(
    stream: ServerHttp2Stream,
    method: UnaryMethod,
    message: Uint8Array,
    context: RpcCall,
    holding: ConnectionCharges,
  ): Promise<void> {
    try {
      let reply: Uint8Array | undefined = await this.#answer(method, message, context);
      const space = this.#reserve(stream, method, reply.byteLength);
      if (space !== undefined) {
        // The reply must be collected during the wait.
        reply = undefined;
        holding.add('bufferedBytes', message.byteLength);
        await space;
        if (stream.destroyed) return;
      }
      reply ??= await this.#answer(method, message, context);
      holding.add('bufferedBytes', reply.byteLength);
      succeed(stream, reply);
    } catch (error) {
      fail(stream, error as ConnectError);
    }
  }

  /** See `ReplyWindow.reserve`. Only a read can be run again, so no other call waits. */
  #reserve(stream: ServerHttp2Stream, { desc }: UnaryMethod, bytes: number): Promise<void> | undefined {
    if (bytes < LARGE_REPLY_BYTES || desc.idempotency !== Idempotency.NO_SIDE_EFFECTS) return undefined;
    const { session } = stream;
    if (session === undefined || stream.destroyed) return undefined;
    const window = this.#windows.get(session) ?? new ReplyWindow();
    this.#windows.set(session, window);
    return window.reserve(stream, bytes);
  }

  /**
   * Decodes the request, calls the service and encodes the response. Rejects only with a
   * `ConnectError`.
   */
  async #answer({ desc, call }: UnaryMethod, message: Uint8Array, context: RpcCall): Promise<Uint8Array> {
    try {
      const request = decodeRequest(desc.input, message);
      const reply = await call(request, context as unknown as HandlerContext);
      return toBinary(desc.output, isMessage(reply) ? reply : create(desc.output, reply));
    } catch (error) {
      if (error instanceof ConnectError) throw error;
      this.#options.logger.error(
        { event: 'defect', method: desc.name, error },
        'a request failed with an unexpected error; this is a bug in zkl. A write may have been applied. Report this line with its stack trace',
      );
      throw new ConnectError('internal error', Code.Internal);
    }
  }
}

function refuse(stream: RpcStream, failure: Failure): void {
  stream.open({ onMessage: ignore, onEnd: ignore, onWritable: ignore, onClose: ignore });
  stream.end(toConnectError(failure, 0));
}

function ignore(): void {
  // Intentionally empty: a listener for events that need no handling.
}

/**
 * True for a request that the fast path can serve: binary, uncompressed gRPC without an `origin`
 * header. Requests from browsers must go through the origin check in the HTTP handler.
 */
function isPlain(headers: IncomingHttpHeaders): boolean {
  const encoding = headers['grpc-encoding'];
  return (
    headers[':method'] === 'POST' &&
    CONTENT_TYPES.has(headers['content-type']) &&
    (encoding === undefined || encoding === 'identity') &&
    headers['content-encoding'] === undefined &&
    headers.origin === undefined &&
    headers.expect === undefined
  );
}

function succeed(stream: ServerHttp2Stream, message: Uint8Array): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond(REPLY_HEADERS, WITH_TRAILERS);
  stream.on('wantTrailers', sendOk);
  stream.end(frameOf(message));
}

function sendOk(this: ServerHttp2Stream): void {
  if (!this.destroyed && !this.closed) this.sendTrailers(OK_TRAILERS);
}

/** Sends an error as a gRPC "Trailers-Only" response, which has no message. */
function fail(stream: ServerHttp2Stream, error: ConnectError): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond({ ...REPLY_HEADERS, ...trailersOf(error) }, { endStream: true });
  if (stream.readableEnded) return;
  // The client is still sending. Reset the stream (RFC 9113, 8.1), or it would stay open until the
  // upload finishes.
  stream.resume();
  setImmediate(() => stream.close(constants.NGHTTP2_NO_ERROR));
}
