import { FrameCutter } from '@zkl/wire';
import {
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type IncomingHttpStatusHeader,
} from 'node:http2';
import { ENDED, garbled, lost } from '../call-results.js';
import { connectHeaders, ERROR_BYTES_MAX, failureOfResponse, tokenHeader, UNARY_TYPE } from '../connect-protocol.js';
import type { Call, CallWriter } from '../node/call.js';
import type { ResetPacer } from '../node/reset-pacer.js';
import { readGrpcStatus } from './grpc-status.js';

const { NGHTTP2_CANCEL, NGHTTP2_REFUSED_STREAM } = constants;

const GRPC_HEADERS = { 'content-type': 'application/grpc+proto', te: 'trailers' };
/** What servers answer a stream with. */
const GRPC_TYPES: ReadonlySet<string> = new Set(['application/grpc+proto', 'application/grpc']);
/** How a server, or what stands before it, says that there is no such stream. */
const UNKNOWN_STATUS = new Set([404, 405, 415, 501, 505]);

/**
 * One call on one HTTP/2 stream. A unary call speaks the Connect protocol, which every proxy passes
 * on: each body is one message. Others speak gRPC, for which servers have a short way: messages
 * have five bytes before each, and trailers tell the end. Nothing is compressed.
 */
export class Http2Call implements CallWriter {
  readonly #call: Call;
  readonly #stream: ClientHttp2Stream;
  readonly #messageBytesMax: number;
  readonly #pacer: ResetPacer;
  readonly #cutter: FrameCutter;
  #status = 0;
  /** Why a body with the status 200 is not what was asked for, if it is not. */
  #foreign: string | undefined;
  #trailers: IncomingHttpHeaders = {};
  /** A body that is read as a whole: an error, or the reply to a unary call. */
  readonly #body: Buffer[] = [];
  #bodyBytes = 0;

  constructor(session: ClientHttp2Session, call: Call, messageBytesMax: number, pacer: ResetPacer) {
    const headers = call.isUnary ? connectHeaders(UNARY_TYPE, call.timeoutMs) : GRPC_HEADERS;
    const stream = session.request({ ':method': 'POST', ':path': call.path, ...headers, ...tokenHeader(call.token) });
    this.#call = call;
    this.#stream = stream;
    this.#messageBytesMax = messageBytesMax;
    this.#pacer = pacer;
    this.#cutter = new FrameCutter(messageBytesMax);
    stream.on('response', (response) => this.#onResponse(response));
    // Looked at once what came before them was read.
    stream.on('trailers', (trailers: IncomingHttpHeaders) => (this.#trailers = trailers));
    stream.on('end', () => this.#onEnd());
    stream.on('error', (error) => this.#onClose(error));
    stream.on('close', () => this.#onClose(undefined));
    stream.on('drain', () => call.onDrain());
  }

  write(message: Uint8Array): number {
    const stream = this.#stream;
    if (stream.destroyed || stream.writableEnded) return 0;
    stream.write(this.#call.isUnary ? message : withHead(message));
    return stream.writableNeedDrain ? stream.writableLength : 0;
  }

  end(): void {
    this.#stream.end();
  }

  giveUp(): void {
    const reset = (): void => this.#stream.close(NGHTTP2_CANCEL);
    if (this.#call.isUnary) this.#stream.once('close', this.#pacer.reset(reset));
    else reset();
  }

  #onResponse(headers: IncomingHttpHeaders & IncomingHttpStatusHeader): void {
    const { 'content-type': type = '', 'content-encoding': encoding } = headers;
    const isPlain = !encoding || encoding === 'identity';
    const isOurs = this.#call.isUnary ? type === UNARY_TYPE && isPlain : GRPC_TYPES.has(type);
    if (!isOurs) this.#foreign = `The reply has the unexpected content-type ${JSON.stringify(type)}`;
    this.#status = headers[':status'] ?? 0;
    // An error before the first message has no trailers: its headers are all there is.
    if (headers['grpc-status'] !== undefined) this.#trailers = headers;
    // Only now: node:http2 tells of headers a moment later than of data in the same packet.
    this.#stream.on('data', (chunk: Buffer) => this.#onData(chunk));
  }

  #onData(chunk: Buffer): void {
    if (this.#status !== 200) return this.#collect(chunk, ERROR_BYTES_MAX);
    if (this.#foreign !== undefined) return this.#garbled(this.#foreign);
    if (this.#call.isUnary) return this.#collect(chunk, this.#messageBytesMax);
    if (this.#call.isOver) return;
    const cutter = this.#cutter;
    cutter.push(chunk);
    while (cutter.next()) {
      if (cutter.kind !== 0)
        return this.#garbled('The message is compressed, but the client did not ask for compression');
      this.#call.onMessage(cutter.payload);
    }
    if (cutter.isTooLarge) this.#garbled(`The message is larger than ${this.#messageBytesMax} bytes`);
  }

  #collect(chunk: Buffer, bytesMax: number): void {
    this.#bodyBytes += chunk.byteLength;
    // Also when nobody waits for it any more: it may never end.
    if (this.#bodyBytes > bytesMax) this.#garbled(`The reply is larger than ${bytesMax} bytes`);
    else if (!this.#call.isOver) this.#body.push(chunk);
  }

  #onEnd(): void {
    const call = this.#call;
    if (call.isOver) return;
    const told = call.isUnary ? undefined : readGrpcStatus(this.#trailers);
    if (told !== undefined) {
      call.onEnd(told === 'ok' ? ENDED : told);
      return this.#stream.close();
    }
    // A stream that is reset also ends: only 'close' tells the two apart, and it follows at once.
    if (this.#status === 0 || this.#stream.aborted || this.#stream.rstCode) return;
    if (this.#status !== 200) return this.#onErrorStatus(this.#status);
    if (this.#foreign !== undefined) return this.#garbled(this.#foreign);
    // Without its trailers gRPC was cut off: that is told when the stream closes.
    if (!call.isUnary) return;
    call.onMessage(Buffer.concat(this.#body));
    call.onEnd(ENDED);
  }

  #onErrorStatus(status: number): void {
    const failure = failureOfResponse(status, Buffer.concat(this.#body));
    const isOfZkl = failure.kind === 'refused' && failure.detail !== undefined;
    const isUnknown = !this.#call.isUnary && !isOfZkl && UNKNOWN_STATUS.has(status);
    if (!this.#stream.writableEnded) this.#stream.close(NGHTTP2_CANCEL);
    this.#call.onEnd(isUnknown ? { kind: 'unimplemented', status } : failure);
  }

  #garbled(reason: string): void {
    this.#stream.close(NGHTTP2_CANCEL);
    this.#call.onEnd(garbled(reason));
  }

  #onClose(cause: unknown): void {
    // RFC 9113, 8.7: a refused stream was certainly not processed.
    this.#call.onEnd(lost('The connection was lost', cause, this.#stream.rstCode !== NGHTTP2_REFUSED_STREAM));
  }
}

function withHead(message: Uint8Array): Buffer {
  const framed = Buffer.allocUnsafe(message.byteLength + 5);
  framed[0] = 0;
  framed.writeUInt32BE(message.byteLength, 1);
  framed.set(message, 5);
  return framed;
}
