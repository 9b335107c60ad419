import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import {
  create,
  fromBinary,
  isMessage,
  toBinary,
  type DescMethodUnary,
  type DescService,
  type Message,
} from '@bufbuild/protobuf';
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from '@connectrpc/connect';
import { parseTimeout } from '@connectrpc/connect/protocol-grpc';
import type { AccessControl } from '../../security/auth/access-control.js';
import type { Permit } from '../../security/auth/permit.js';
import { toConnectError } from '../rpc/connect-error.js';
import type { ArrivingRequests } from '../http/arriving-requests.js';
import type { Logger } from '../../base/logger.js';
import { frameOf, readMessage } from './grpc-body.js';
import { RpcCall } from '../rpc/rpc-call.js';
import { refusalOf, type CallAnswer, type RpcCalls } from '../rpc/rpc-calls.js';
import type { RpcStream } from '../rpc/rpc-stream.js';
import { GrpcStream } from './grpc-stream.js';
import { trailersOf } from './trailers.js';

/** Options of `PlainGrpc`. */
export interface PlainGrpcOptions {
  /** Bytes of one request's message. */
  readonly readMaxBytes: number;
  readonly arrivals: ArrivingRequests;
  readonly logger: Logger;
  readonly accessControl: AccessControl;
}

type OpenStream = (stream: RpcStream, permit: Permit | undefined) => void;

interface UnaryMethod {
  readonly desc: DescMethodUnary;
  readonly call: (request: Message, context: HandlerContext) => Promise<Message> | Message;
}

/** A call that gives more than this is refused by Connect too. */
const TIMEOUT_MS_MAX = 2 ** 53;

const REPLY_HEADERS: OutgoingHttpHeaders = { ':status': 200, 'content-type': 'application/grpc+proto' };
/** No date: gRPC has no use for one, and Node.js would write it into each reply. */
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const OK_TRAILERS: OutgoingHttpHeaders = { 'grpc-status': '0' };
const CONTENT_TYPES: ReadonlySet<string | undefined> = new Set(['application/grpc', 'application/grpc+proto']);

/**
 * Serves plain gRPC, unary calls and streams, without the adapters between node:http2 and Connect,
 * which cost several times what a call needs. The services are the same, and so are the answers. It
 * takes what every gRPC client sends in everyday use. Anything else (JSON, compression, other
 * protocols, browsers) goes to Connect, so nobody has to know of it.
 */
export class PlainGrpc implements RpcCalls {
  readonly #options: PlainGrpcOptions;
  readonly #methods = new Map<string, UnaryMethod>();
  readonly #streams = new Map<string, OpenStream>();

  constructor(options: PlainGrpcOptions) {
    this.#options = options;
  }

  /**
   * Takes the unary methods of a service. Its implementation may use of the context what
   * `RpcContext` has.
   */
  add<S extends DescService>(service: S, implementation: Partial<ServiceImpl<S>>): void {
    for (const desc of service.methods) {
      const call = implementation[desc.localName as keyof ServiceImpl<S>] as UnaryMethod['call'] | undefined;
      if (desc.methodKind !== 'unary' || call === undefined) continue;
      this.#methods.set(`/${service.typeName}/${desc.name}`, { desc: desc as DescMethodUnary, call });
    }
  }

  /**
   * Takes a streaming method: `open` serves each of its calls, and calls `RpcStream.open`. Calls
   * with a deadline are left to Connect.
   */
  addStream(path: string, open: OpenStream): void {
    this.#streams.set(path, (stream, permit) => {
      const failure = permit?.checkMethod(path);
      if (failure === undefined) return open(stream, permit);
      stream.open({ onMessage: ignore, onEnd: ignore, onWritable: ignore, onClose: ignore });
      stream.end(toConnectError(failure, 0));
    });
  }

  /** Serves a call that came as a whole message, by whatever way. */
  call(
    path: string,
    message: Uint8Array,
    timeoutMs: number | undefined,
    done: (answer: CallAnswer) => void,
    permit = this.#options.accessControl.ofConnection(undefined),
  ): () => void {
    const method = this.#methods.get(path);
    if (method === undefined) {
      queueMicrotask(() => done({ kind: 'unimplemented' }));
      return () => undefined;
    }
    const call = new RpcCall(method.desc, timeoutMs, permit);
    this.#answer(method, message, call).then(
      (reply) => done({ kind: 'answer', message: reply }),
      (error: unknown) => done(refusalOf(error as ConnectError)),
    );
    return () => call.signal.abort();
  }

  /** Serves a stream of whole messages. */
  stream(path: string, stream: RpcStream, permit = this.#options.accessControl.ofConnection(undefined)): boolean {
    const open = this.#streams.get(path);
    open?.(stream, permit);
    return open !== undefined;
  }

  /** Takes a request, or answers false and has not touched it. */
  take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    if (!isPlain(headers)) return false;
    const { accessControl } = this.#options;
    const permit = accessControl.isActive
      ? accessControl.ofRequest(stream.session?.socket, headers.authorization)
      : undefined;
    // Connect waits for the check of a new signature. Later calls find it remembered.
    return !(permit instanceof Promise) && this.#take(stream, headers, permit);
  }

  #take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, permit: Permit | undefined): boolean {
    const open = this.#streams.get(headers[':path'] ?? '');
    if (open !== undefined && headers['grpc-timeout'] === undefined) {
      open(new GrpcStream(stream, this.#options), permit);
      return true;
    }
    const method = this.#methods.get(headers[':path'] ?? '');
    if (method === undefined) return false;
    const timeout = parseTimeout((headers['grpc-timeout'] as string | null) ?? null, TIMEOUT_MS_MAX);
    if (timeout.error !== undefined) return false;
    // A stream that fails ends the call, and nothing else: its caller is gone.
    stream.on('error', ignore);
    const call = new RpcCall(method.desc, timeout.timeoutMs, permit, headers);
    // Not `aborted`, which does not come when the caller had sent all it had to send. After the answer nobody listens any more.
    const onClose = (): void => call.signal.abort();
    readMessage(stream, this.#options.readMaxBytes, this.#options.arrivals, onClose, (message, error) => {
      if (message === undefined) fail(stream, error ?? new ConnectError('no message', Code.InvalidArgument));
      else void this.#serve(stream, method, message, call);
    });
    return true;
  }

  async #serve(stream: ServerHttp2Stream, method: UnaryMethod, message: Uint8Array, context: RpcCall): Promise<void> {
    try {
      succeed(stream, await this.#answer(method, message, context));
    } catch (error) {
      fail(stream, error as ConnectError);
    }
  }

  /** Rejects with a ConnectError, and nothing else. */
  async #answer({ desc, call }: UnaryMethod, message: Uint8Array, context: RpcCall): Promise<Uint8Array> {
    try {
      const request = decode(desc, message);
      const reply = await call(request, context as unknown as HandlerContext);
      return toBinary(desc.output, isMessage(reply) ? reply : create(desc.output, reply));
    } catch (error) {
      if (error instanceof ConnectError) throw error;
      this.#options.logger.error(
        { event: 'defect', method: desc.name, error },
        'a request failed in a way that nobody expected',
      );
      throw new ConnectError('internal error', Code.Internal);
    }
  }
}

function ignore(): void {
  // See where it listens.
}

/** Everyday gRPC: binary, not compressed, and no browser, whose origin has to be looked at. */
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

function decode(desc: DescMethodUnary, message: Uint8Array): Message {
  try {
    return fromBinary(desc.input, message);
  } catch (error) {
    throw new ConnectError(
      `parse binary: ${error instanceof Error ? error.message : String(error)}`,
      Code.InvalidArgument,
    );
  }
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

/** Trailers only: a failed call has no message. */
function fail(stream: ServerHttp2Stream, error: ConnectError): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond({ ...REPLY_HEADERS, ...trailersOf(error) }, { endStream: true });
  if (stream.readableEnded) return;
  // What the caller still sends is of no use: it is told so (RFC 9113, 8.1), or the call would stay
  // open for as long as that takes.
  stream.resume();
  setImmediate(() => stream.close(constants.NGHTTP2_NO_ERROR));
}
