import type { OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { Code, ConnectError } from '@connectrpc/connect';
import { FrameCutter } from '@zkl/wire';
import { uploadsOf } from '../port/pings-during-upload.js';
import { toConnectError } from '../rpc/connect-error.js';
import type { PartialRequest, PartialRequests } from '../rpc/partial-requests.js';
import { rejected } from '../../base/errors/request-failure.js';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.js';
import { tooLarge } from '../rpc/request-decoding-limits.js';
import type { EncodedBatch } from '../../coordination/watch/shared-events.js';
import { batchFrameHead } from '../rpc/watch-event-frames.js';
import type { RpcStream, RpcStreamEvents } from '../rpc/rpc-stream.js';
import { trailersOf } from './trailers.js';

const HEADERS: OutgoingHttpHeaders = { ':status': 200, 'content-type': 'application/grpc+proto' };

/** A streaming gRPC call over HTTP/2. */
export class GrpcStream implements RpcStream {
  /**
   * Over HTTP/2 the connection may belong to a proxy, so its end does not prove that the client is
   * gone.
   */
  readonly detectsClientGone = false;
  readonly #stream: ServerHttp2Stream;
  readonly #holding: ConnectionCharges;
  readonly #readMaxBytes: number;
  readonly #partialRequests: PartialRequests;
  #partialRequest: PartialRequest | undefined;
  #events: RpcStreamEvents | undefined;
  #cutter: FrameCutter;
  #ended = false;

  constructor(
    stream: ServerHttp2Stream,
    options: { readonly readMaxBytes: number; readonly partialRequests: PartialRequests },
    holding: ConnectionCharges,
  ) {
    this.#holding = holding;
    this.#stream = stream;
    this.#readMaxBytes = options.readMaxBytes;
    this.#cutter = new FrameCutter(options.readMaxBytes);
    this.#partialRequests = options.partialRequests;
    stream.on('error', () => undefined);
  }

  open(events: RpcStreamEvents): void {
    const stream = this.#stream;
    this.#events = events;
    stream.respond(HEADERS, { waitForTrailers: true });
    stream.on('data', (chunk: Buffer) => this.#onData(chunk));
    stream.on('end', () => {
      if (this.#ended) return;
      if (this.#cutter.held === 0) events.onEnd();
      else this.end(new ConnectError('protocol error: the message is truncated', Code.InvalidArgument));
    });
    stream.on('drain', () => this.#events?.onWritable());
    stream.once('close', () => {
      this.#ended = true;
      this.#events = undefined;
      this.#drop();
      events.onClose(false);
    });
  }

  get remoteAddress(): string | undefined {
    return this.#stream.session?.socket.remoteAddress;
  }

  get writable(): boolean {
    // Use the stream's own high-water mark. A blocked writer is woken by `drain`, which Node.js
    // emits only after that mark was reached.
    return !this.#ended && !this.#stream.writableNeedDrain;
  }

  send(frame: Uint8Array): void {
    if (this.#ended || this.#stream.destroyed) return;
    this.#holding.write(this.#stream, frame);
  }

  sendBatch(batch: EncodedBatch, ids: readonly number[]): void {
    this.send(batchFrameHead(batch, ids));
    this.send(batch.body);
  }

  /** Stops reading, so that HTTP/2 flow control holds the client back. */
  pause(): void {
    this.#stream.pause();
    // Suspend the timeout for a partial message: the delay is not the client's fault.
    this.#stopAwaiting();
  }

  resume(): void {
    this.#stream.resume();
    if (this.#cutter.held > 0 && !this.#ended) this.#await();
  }

  end(error?: ConnectError): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#drop();
    const stream = this.#stream;
    if (stream.destroyed || stream.closed) return;
    const trailers = trailersOf(error);
    stream.once('wantTrailers', () => {
      if (stream.destroyed || stream.closed) return;
      stream.sendTrailers(trailers);
      // Reset the stream if the client is still sending, to make it stop (RFC 9113, 8.1).
      if (!stream.readableEnded) setImmediate(() => stream.close());
    });
    stream.end();
    // Discard whatever the client still sends.
    stream.resume();
  }

  #onData(chunk: Buffer): void {
    if (this.#ended) return;
    const cutter = this.#cutter;
    cutter.push(chunk);
    while (cutter.next()) {
      this.#stopAwaiting();
      if (cutter.kind !== 0)
        return this.end(
          new ConnectError('the message is marked as compressed, but grpc-encoding is not set', Code.Internal),
        );
      this.#events?.onMessage(cutter.payload);
      if (this.#ended) return;
    }
    if (cutter.isTooLarge) this.end(tooLarge(this.#readMaxBytes));
    else if (cutter.held > 0) this.#await();
  }

  /** Charges an incomplete message to the memory limit and the timeout for partial requests. */
  #await(): void {
    this.#partialRequest ??= this.#partialRequests.begin(
      (why) => this.end(toConnectError(rejected(why), 0)),
      uploadsOf(this.#stream),
    );
    this.#partialRequest.hold(this.#cutter.held);
  }

  #stopAwaiting(): void {
    this.#partialRequest?.end();
    this.#partialRequest = undefined;
  }

  /** Frees an incomplete message at once: the client can keep an ended stream from closing. */
  #drop(): void {
    this.#cutter = new FrameCutter(0);
    this.#stopAwaiting();
  }
}
