import type { ServerHttp2Stream } from 'node:http2';
import { Code, ConnectError } from '@connectrpc/connect';
import { compressedFlag } from '@connectrpc/connect/protocol';
import { FRAME_HEAD_BYTES, FRAME_MESSAGE, FrameCutter } from '@zkl/wire';
import { uploadsOf } from '../port/pings-during-upload.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { tooLarge } from '../rpc/request-decoding-limits.ts';
import type { PartialRequest, PartialRequests } from '../rpc/partial-requests.ts';
import { rejected } from '../../base/errors/request-failure.ts';

/** How the request messages of one call are read. */
export interface MessageRules {
  /** Size limit of one message. */
  readonly bytesMax: number;
  readonly partialRequests: PartialRequests;
  /** A unary request is partial from its headers to its end, a stream only within a message. */
  readonly isUnary: boolean;
  /** Undefined if the call has no `grpc-encoding`. Rejects with a `ConnectError`. */
  readonly decompress: ((bytes: Uint8Array) => Promise<Uint8Array>) | undefined;
}

/** The events of a `MessageReader`. None follows `onEnd` or `stop`. */
export interface MessageEvents {
  onMessage(message: Uint8Array): void;
  /** The request is complete, or else cannot be read any further because of `error`. */
  onEnd(error?: ConnectError): void;
}

/** Reads the request messages of a gRPC call, and delivers them decompressed and in order. */
export class MessageReader {
  readonly #stream: ServerHttp2Stream;
  readonly #rules: MessageRules;
  readonly #events: MessageEvents;
  /** Undefined once the reader has stopped. */
  #cutter: FrameCutter | undefined;
  #partialRequest: PartialRequest | undefined;
  /** The size of a message that has left the cutter, but still counts as a partial request. */
  #keptBytes = 0;
  #isPaused = false;
  #isDecompressing = false;
  #hasInputEnded = false;

  constructor(stream: ServerHttp2Stream, rules: MessageRules, events: MessageEvents) {
    this.#stream = stream;
    this.#rules = rules;
    this.#events = events;
    this.#cutter = new FrameCutter(rules.bytesMax);
    stream.on('data', (chunk: Buffer) => {
      this.#cutter?.push(chunk);
      this.#deliver();
    });
    stream.on('end', () => {
      this.#hasInputEnded = true;
      this.#deliver();
    });
    if (rules.isUnary) this.#hold(0);
  }

  /**
   * Call it from `onMessage`. It also holds back the messages that have already arrived, because
   * one chunk can have hundreds that each expand to the size limit.
   */
  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#stream.resume();
    queueMicrotask(() => this.#deliver());
  }

  /** Frees an incomplete message at once: the client can keep an ended stream from closing. */
  stop(): void {
    this.#cutter = undefined;
    this.#release();
  }

  #deliver(): void {
    for (let cutter = this.#cutter; cutter !== undefined && !this.#isPaused; cutter = this.#cutter) {
      if (this.#isDecompressing) return this.#hold(cutter.held);
      if (!cutter.next()) return this.#onDrained(cutter);
      const { decompress } = this.#rules;
      this.#keptBytes = cutter.payload.byteLength;
      if (cutter.kind === FRAME_MESSAGE) this.#onMessage(cutter.payload);
      else if (cutter.kind === compressedFlag && decompress) this.#await(decompress(cutter.payload));
      else
        this.#end(new ConnectError('the message is marked as compressed, but grpc-encoding is not set', Code.Internal));
    }
  }

  #onDrained({ isTooLarge, held }: FrameCutter): void {
    if (isTooLarge) this.#end(tooLarge(this.#rules.bytesMax));
    else if (!this.#hasInputEnded) this.#hold(held);
    else if (held > 0) this.#end(new ConnectError('protocol error: the message is truncated', Code.InvalidArgument));
    else this.#end();
  }

  #await(decompressed: Promise<Uint8Array>): void {
    this.#isDecompressing = true;
    this.#stream.pause();
    decompressed.then(
      (message) => {
        this.#isDecompressing = false;
        this.#stream.resume();
        if (this.#cutter !== undefined) this.#onMessage(message);
        this.#deliver();
      },
      (error: unknown) => this.#end(ConnectError.from(error)),
    );
  }

  #onMessage(message: Uint8Array): void {
    if (!this.#rules.isUnary) this.#release();
    this.#events.onMessage(message);
  }

  #hold(incompleteBytes: number): void {
    const bytes = this.#keptBytes + incompleteBytes;
    if (bytes === 0 && !this.#rules.isUnary) return;
    this.#partialRequest ??= this.#rules.partialRequests.begin(
      (why) => this.#end(toConnectError(rejected(why), 0)),
      uploadsOf(this.#stream),
    );
    this.#partialRequest.hold(bytes);
  }

  #release(): void {
    this.#partialRequest?.end();
    this.#partialRequest = undefined;
    this.#keptBytes = 0;
  }

  #end(error?: ConnectError): void {
    if (this.#cutter === undefined) return;
    this.stop();
    this.#events.onEnd(error);
  }
}

/** Copies a message into a new buffer behind its gRPC length prefix. It is `unpooled`. */
export function frameOf(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafeSlow(FRAME_HEAD_BYTES + message.byteLength);
  frame[0] = 0;
  frame.writeUInt32BE(message.byteLength, 1);
  frame.set(message, FRAME_HEAD_BYTES);
  return frame;
}
