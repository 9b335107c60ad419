import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { create, isMessage, toBinary, type DescMethod, type Message } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { compressionNegotiate } from '@connectrpc/connect/protocol';
import { parseContentType, parseTimeout } from '@connectrpc/connect/protocol-grpc';
import { GetResponseSchema } from '@zkl/protocol';
import { TIMER_MS_MAX } from '@zkl/wire';
import type { Permit } from '../../security/auth/permit.ts';
import type { CallGate } from '../rpc/call-gate.ts';
import { STREAM_BYTES } from '../rpc/call-memory-accounting.ts';
import { NO_METHOD, toConnectError } from '../rpc/connect-error.ts';
import { COMPRESSIONS } from '../rpc/decompress.ts';
import { reserveReply } from '../rpc/large-reply-backpressure.ts';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { serveGenerator } from './generator-rpc.ts';
import { getResponseFrame } from './get-response-frame.ts';
import { frameOf, MessageReader, type MessageRules } from './grpc-body.ts';
import { decodeRequest, requestBytesMax, UNGRANTED_BYTES_MAX } from '../rpc/request-decoding-limits.ts';
import { RpcCall } from '../rpc/call-context-values.ts';
import { refusalOf, type CallAnswer, type RpcCalls } from '../rpc/rpc-call-dispatch.ts';
import type { OpenStream, RpcStream } from '../rpc/rpc-stream.ts';
import type { Router } from '../rpc/wrapped-router.ts';
import { GrpcStream } from './grpc-stream.ts';
import { notOneRequest, REPLY_HEADERS, timedOut, trailersOf } from './trailers.ts';

/** The part of `BrowserGuard` that applies to gRPC. */
interface OriginGuard {
  problemOfOrigin(origin: string, authority: string | undefined, socket: object): string | undefined;
}

interface Method {
  readonly desc: DescMethod;
  /** Returns a response, or an async iterable of them for a streaming method. */
  readonly call: (input: Message | AsyncIterable<Message>, context: RpcCall) => unknown;
  readonly shutdown: AbortSignal | undefined;
}

/**
 * Response options. `sendDate` is off because gRPC does not need the `date` header that Node.js
 * would add to every response.
 */
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const OK_TRAILERS: OutgoingHttpHeaders = { 'grpc-status': '0' };

/**
 * Serves gRPC on raw HTTP/2 streams, because the adapters between node:http2 and the Connect
 * library cost several times the CPU time of the call itself. Direct connections use its methods
 * too.
 */
export class GrpcEngine implements RpcCalls {
  readonly #gate: CallGate;
  readonly #guard: OriginGuard;
  readonly #logger: Logger;
  readonly #methods = new Map<string, Method>();
  readonly #streams = new Map<string, OpenStream>();

  constructor(gate: CallGate, guard: OriginGuard, logger: Logger) {
    this.#gate = gate;
    this.#guard = guard;
    this.#logger = logger;
  }

  /**
   * Returns a router that registers each service both with `router` and with this engine. A service
   * may use only those members of the handler context that `RpcContext` has.
   */
  alongside(router: Router): Router {
    return {
      service: (service, implementation, options) => {
        router.service(service, implementation, options);
        const shutdown = options?.shutdownSignal;
        for (const desc of service.methods) {
          const call = (implementation as Record<string, Method['call'] | undefined>)[desc.localName];
          if (call !== undefined) this.#methods.set(`/${service.typeName}/${desc.name}`, { desc, call, shutdown });
        }
      },
    };
  }

  /**
   * Serves a streaming method with encoded messages, in place of its service's implementation.
   * `open` is called for each authorised call, and must call `RpcStream.open`.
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
    permit = this.#gate.options.accessControl.ofConnection(undefined),
    address?: string,
  ): () => void {
    const method = this.#methods.get(path);
    if (method?.desc.methodKind !== 'unary') {
      queueMicrotask(() => done({ kind: 'unimplemented' }));
      return () => undefined;
    }
    const call = new RpcCall(method.desc, timeoutMs, permit);
    call.address = address;
    const isTooLarge = message.byteLength > requestBytesMax(path, this.#gate.options.readMaxBytes);
    const failure = permit?.checkBeforeBody(path) ?? (isTooLarge ? rejected('MESSAGE_TOO_LARGE') : undefined);
    const answer = failure ? Promise.reject(toConnectError(failure, 0)) : this.#answer(method, message, call, encode);
    answer.then(
      (reply) => done({ kind: 'answer', message: reply }),
      (error: unknown) => done(refusalOf(error as ConnectError)),
    );
    return () => call.signal.abort();
  }

  /**
   * Serves a streaming call of another transport. Returns false if `path` is no streaming method.
   */
  stream(path: string, stream: RpcStream, permit = this.#gate.options.accessControl.ofConnection(undefined)): boolean {
    const open = this.#streams.get(path);
    open?.(stream, permit);
    return open !== undefined;
  }

  /**
   * Serves an HTTP/2 request if it is a gRPC call with protobuf messages. Otherwise returns false,
   * and leaves the stream untouched for the HTTP handler, which also refuses foreign web pages.
   */
  take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    const socket = stream.session?.socket;
    const isGrpc = headers[':method'] === 'POST' && parseContentType(headers['content-type'] ?? null)?.binary === true;
    if (!isGrpc || socket === undefined) return false;
    const { origin } = headers;
    if (origin !== undefined && this.#guard.problemOfOrigin(origin, headers[':authority'], socket)) return false;
    // A stream error only means that the client is gone. The `close` listener cancels the call.
    stream.on('error', ignore);
    const arrivedMs = performance.now();
    this.#gate.identify(stream, socket, headers, (permit) => this.#begin(stream, headers, permit, arrivedMs));
    return true;
  }

  #begin(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, permit: Permit | undefined, arrivedMs: number): void {
    if (stream.destroyed || stream.closed) return;
    const path = headers[':path'] ?? '';
    const method = this.#methods.get(path);
    if (method === undefined) return fail(stream, new ConnectError(NO_METHOD, Code.Unimplemented));
    const { socket } = stream.session!;
    const timeout = parseTimeout((headers['grpc-timeout'] as string | undefined) ?? null, Infinity);
    const leftMs = (timeout.timeoutMs ?? Infinity) - (performance.now() - arrivedMs);
    // A timer beyond this range would fire at once.
    const call = new RpcCall(method.desc, leftMs > TIMER_MS_MAX ? undefined : leftMs, permit, headers);
    call.address = socket.remoteAddress;
    const gate = this.#gate;
    const { holding, authorize } = gate.admit(stream, socket, path, call, STREAM_BYTES);
    const encoding = (headers['grpc-encoding'] as string | undefined) ?? null;
    const compression = compressionNegotiate(COMPRESSIONS, encoding, null, 'grpc-accept-encoding');
    const refusal = authorize() ?? timeout.error ?? compression.error ?? (leftMs > 0 ? undefined : timedOut());
    const bytesMax = refusal === undefined ? requestBytesMax(path, gate.options.readMaxBytes) : UNGRANTED_BYTES_MAX;
    const codec = refusal === undefined ? compression.request : null;
    const rules: MessageRules = {
      bytesMax,
      partialRequests: gate.options.partialRequests,
      isUnary: method.desc.methodKind === 'unary',
      decompress: codec ? (bytes) => gate.decompressorOf(permit).run(codec, bytes, bytesMax, call.signal) : undefined,
    };
    if (rules.isUnary) {
      // A short body is awaited even if the call is refused, which saves resetting the stream.
      readRequest(stream, call, rules, (request) => {
        if (refusal !== undefined) fail(stream, refusal);
        else if (request instanceof ConnectError) fail(stream, request);
        else void this.#serve(stream, method, request, call, holding);
      });
    } else if (refusal !== undefined) fail(stream, refusal);
    else {
      const rpc = new GrpcStream(stream, call, rules, holding);
      if (!this.stream(path, rpc, permit)) void this.#serveGenerator(rpc, method, call);
    }
  }

  async #serveGenerator(rpc: RpcStream, { desc, call, shutdown }: Method, context: RpcCall): Promise<void> {
    try {
      await serveGenerator(rpc, context, shutdown, async function* (input) {
        for await (const reply of call(input, context) as AsyncIterable<unknown>) yield encode(desc, reply);
      });
      rpc.end();
    } catch (error) {
      if (!context.signal.aborted) rpc.end(this.#asConnectError(desc, error));
    }
  }

  async #serve(
    stream: ServerHttp2Stream,
    method: Method,
    message: Uint8Array,
    context: RpcCall,
    holding: ConnectionCharges,
  ): Promise<void> {
    try {
      let reply: Uint8Array | undefined = await this.#answer(method, message, context, encodeFrame);
      const space = reserveReply(stream, method.desc, reply.byteLength);
      if (space !== undefined) {
        // The reply must be collected during the wait.
        reply = undefined;
        holding.add('bufferedBytes', message.byteLength);
        await space;
        if (stream.destroyed) return;
      }
      reply ??= await this.#answer(method, message, context, encodeFrame);
      holding.add('bufferedBytes', reply.byteLength);
      succeed(stream, reply);
    } catch (error) {
      fail(stream, error as ConnectError);
    }
  }

  /**
   * Decodes the request, calls the service and encodes the response. Rejects only with a
   * `ConnectError`.
   */
  async #answer(
    { desc, call }: Method,
    message: Uint8Array,
    context: RpcCall,
    toBytes: typeof encode,
  ): Promise<Uint8Array> {
    try {
      return toBytes(desc, await call(decodeRequest(desc.input, message), context));
    } catch (error) {
      throw this.#asConnectError(desc, error);
    }
  }

  #asConnectError(method: DescMethod, error: unknown): ConnectError {
    if (error instanceof ConnectError) return error;
    this.#logger.error(
      { event: 'defect', method: method.name, error },
      'a request failed with an unexpected error; this is a bug in zkl. A write may have been applied. Report this line with its stack trace',
    );
    return new ConnectError('internal error', Code.Internal);
  }
}

function encode({ output }: DescMethod, reply: unknown): Uint8Array {
  return toBinary(output, isMessage(reply) ? reply : create(output, reply as Record<string, unknown>));
}

function encodeFrame(method: DescMethod, reply: unknown): Uint8Array {
  return (isMessage(reply, GetResponseSchema) ? getResponseFrame(reply) : undefined) ?? frameOf(encode(method, reply));
}

/** Reads the one message of a unary call. Calls `done` once, unless the stream closes before. */
function readRequest(
  stream: ServerHttp2Stream,
  call: RpcCall,
  rules: MessageRules,
  done: (request: Uint8Array | ConnectError) => void,
): void {
  let request: Uint8Array | undefined;
  const onEnd = (error?: ConnectError): void => {
    const result = error ?? request ?? notOneRequest();
    request = undefined;
    reader.stop();
    done(result);
  };
  const reader = new MessageReader(stream, rules, {
    onMessage: (message) => {
      if (request === undefined) request = message;
      else onEnd(notOneRequest());
    },
    onEnd,
  });
  // Cancel on `close`, not on `aborted`, which Node.js omits once the request was sent in full.
  // After a normal response the abort is harmless, because the signal has no listeners left.
  stream.on('close', () => {
    reader.stop();
    call.signal.abort();
    // A closed stream survives until the next full garbage collection. Through its listeners, all
    // objects of the call would survive too, and be copied to the old generation.
    stream.removeAllListeners('data').removeAllListeners('end').removeAllListeners('close');
  });
}

function refuse(stream: RpcStream, failure: Failure): void {
  stream.open({ onMessage: ignore, onEnd: ignore, onWritable: ignore, onClose: ignore });
  stream.end(toConnectError(failure, 0));
}

function ignore(): void {
  // Intentionally empty: a listener for events that need no handling.
}

function succeed(stream: ServerHttp2Stream, frame: Uint8Array): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond(REPLY_HEADERS, WITH_TRAILERS);
  stream.on('wantTrailers', sendOk);
  stream.end(frame);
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
