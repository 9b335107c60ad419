import type { ServerHttp2Stream } from 'node:http2';
import type { ConnectError } from '@connectrpc/connect';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import type { RpcCall } from '../rpc/call-context-values.ts';
import type { EncodedBatch } from '../../coordination/watch/shared-events.ts';
import { batchFrameHead } from '../rpc/watch-event-frames.ts';
import type { RpcStream, RpcStreamEvents } from '../rpc/rpc-stream.ts';
import { MessageReader, type MessageRules } from './grpc-body.ts';
import { REPLY_HEADERS, timedOut, trailersOf } from './trailers.ts';

/** A streaming gRPC call over HTTP/2. */
export class GrpcStream implements RpcStream {
  /**
   * Over HTTP/2 the connection may belong to a proxy, so its end does not prove that the client is
   * gone.
   */
  readonly detectsClientGone = false;
  readonly #stream: ServerHttp2Stream;
  readonly #holding: ConnectionCharges;
  readonly #call: RpcCall;
  readonly #rules: MessageRules;
  #reader: MessageReader | undefined;
  #ended = false;

  constructor(stream: ServerHttp2Stream, call: RpcCall, rules: MessageRules, holding: ConnectionCharges) {
    this.#stream = stream;
    this.#call = call;
    this.#rules = rules;
    this.#holding = holding;
  }

  open(events: RpcStreamEvents): void {
    const stream = this.#stream;
    stream.respond(REPLY_HEADERS, { waitForTrailers: true });
    this.#reader = new MessageReader(stream, this.#rules, {
      onMessage: (message) => events.onMessage(message),
      onEnd: (error) => (error === undefined ? events.onEnd() : this.end(error)),
    });
    const timeoutMs = this.#call.timeoutMs();
    const deadline =
      timeoutMs === undefined ? undefined : setTimeout(() => this.end(timedOut()), Math.max(0, timeoutMs));
    stream.on('drain', () => events.onWritable());
    // After a reset with NO_ERROR, Node.js keeps the stream until its input was read, which never
    // happens while the handler waits for the client to take its responses.
    stream.on('aborted', destroySoon);
    stream.once('close', () => {
      this.#ended = true;
      clearTimeout(deadline);
      stream.removeAllListeners('drain');
      this.#reader?.stop();
      this.#call.signal.abort();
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
    this.#reader?.pause();
  }

  resume(): void {
    this.#reader?.resume();
  }

  end(error?: ConnectError): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#reader?.stop();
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
}

/** Deferred, because nghttp2 may be parsing the stream's input. */
function destroySoon(this: ServerHttp2Stream): void {
  setImmediate(() => this.destroy());
}
