import { create, toBinary } from '@bufbuild/protobuf';
import { AttachRequestSchema, AttachResponseSchema, SessionService } from '@zkl/protocol/lean';
import { decodeReplies, encodeBytesField, ERROR_CODES_EDITION, onlyBytesField } from '@zkl/wire';
import { decodeResponse, garbled } from '../../../transport/channel/call-results.ts';
import type { Channel, ChannelStream } from '../../../transport/channel/channel.ts';
import {
  LAYOUT,
  type Hello,
  type SessionStream,
  type SessionStreamEnd,
  type SessionStreamListener,
} from './session-stream.ts';
import { StreamLockWaiters } from './stream-lock-waiters.ts';

/**
 * The field numbers of `AttachRequest.operations` and `AttachResponse.replies`. Nearly every
 * message has only that field, so it is encoded and decoded without the protobuf library.
 */
const OPERATIONS_FIELD = 2;
const REPLIES_FIELD = 3;

/** A session stream that runs on one bidirectional `SessionService.Attach` call. */
export class AttachStream implements SessionStream {
  readonly #listener: SessionStreamListener;
  readonly #stream: ChannelStream;
  #welcomed = false;
  #ended = false;

  /** @param channel - Must have `openStream`. */
  constructor(channel: Channel, hello: Hello, listener: SessionStreamListener) {
    this.#listener = listener;
    this.#stream = channel.openStream!(SessionService.method.attach, {
      onMessage: (message) => this.#onMessage(message),
      onDrain: () => listener.onDrain(),
      onEnd: (end) => this.#end(end),
    });
    const first = { ...hello, layout: LAYOUT, codes: ERROR_CODES_EDITION };
    this.#stream.send(toBinary(AttachRequestSchema, create(AttachRequestSchema, { hello: first })));
    if (hello.session === undefined) this.#stream.sendEarly?.();
  }

  sendOperations(operations: Uint8Array): boolean {
    return this.#stream.send(encodeBytesField(OPERATIONS_FIELD, operations));
  }

  ping(number: number): void {
    this.#stream.send(toBinary(AttachRequestSchema, create(AttachRequestSchema, { ping: BigInt(number) })));
  }

  /** See {@link ChannelStream.defer}. */
  defer(callback: () => void): void {
    this.#stream.defer(callback);
  }

  createTurns(...callbacks: ConstructorParameters<typeof StreamLockWaiters>): StreamLockWaiters {
    return new StreamLockWaiters(...callbacks);
  }

  afterInput(callback: () => void): void {
    this.defer(() => this.defer(callback));
  }

  close(): void {
    this.#ended = true;
    this.#stream.close();
  }

  #onMessage(message: Uint8Array): void {
    if (this.#ended) return;
    const onlyReplies = this.#welcomed ? onlyBytesField(REPLIES_FIELD, message) : undefined;
    if (onlyReplies !== undefined) return this.#onReplies(onlyReplies);
    const response = decodeResponse(AttachResponseSchema, message);
    if (response.kind !== 'answer') return this.#end(response);
    const { welcome, leader, events, replies, pong, goodbye } = response.message;
    if (!this.#welcomed && goodbye === undefined) {
      if (welcome?.layout !== LAYOUT)
        return this.#end(
          garbled(`The session stream does not start with a Welcome message of layout version ${LAYOUT}`),
        );
      this.#welcomed = true;
      this.#listener.onWelcome(welcome);
    }
    if (leader !== undefined && !this.#ended) this.#listener.onLeader(leader);
    if (events.length > 0 && !this.#ended) this.#listener.onEvents(events);
    if (replies.length > 0 && !this.#ended) this.#onReplies(replies);
    if (pong > 0n && !this.#ended) this.#listener.onPong(Number(pong));
    if (goodbye !== undefined) this.#end({ kind: 'goodbye', detail: goodbye });
  }

  #onReplies(replies: Uint8Array): void {
    const decoded = decodeReplies(replies);
    if (decoded === undefined) return this.#end(garbled('A reply of the session stream cannot be decoded'));
    return this.#listener.onReplies(decoded);
  }

  #end(end: SessionStreamEnd): void {
    if (this.#ended) return;
    this.close();
    this.#listener.onEnd(end);
  }
}
