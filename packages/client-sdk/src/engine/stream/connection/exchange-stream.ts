import { create } from '@bufbuild/protobuf';
import {
  ExchangeRequestSchema,
  SessionService,
  type AttachResponse,
  type AttachWelcome,
  type ExchangeRequest,
} from '@zkl/protocol/lean';
import { decodeReplies, ERROR_CODES_EDITION } from '@zkl/wire';
import { garbled } from '../../../transport/channel/call-results.ts';
import type { Channel, StreamEnd } from '../../../transport/channel/channel.ts';
import type { Streaming } from './node-streaming-parts.ts';
import { keepAliveOf } from './keep-alive-request.ts';
import {
  LAYOUT,
  type Hello,
  type SessionStream,
  type SessionStreamEnd,
  type SessionStreamListener,
} from './session-stream.ts';

/** What an exchange needs to build its requests and to know when they are complete. */
export interface ExchangeDependencies {
  /**
   * Builds the hello of a request.
   *
   * @param attachment - The attachment number of the first request.
   */
  hello(attachment?: bigint): Hello;
  /** Whether every operation that was sent has its reply. */
  isAnswered(): boolean;
  /** Whether the next response should stay open after all replies, to deliver watch events. */
  stays(): boolean;
}

/**
 * A session stream for clients that cannot stream requests: browsers, and clients behind proxies
 * that do not forward streams.
 *
 * It sends one request at a time, which keeps operations in order. Each request carries all
 * operations queued since the previous one. It also carries a hello, because behind a load balancer
 * it may reach a different server. The first request has only the hello, so that operations are
 * sent only once the server is known to belong to the client's cluster.
 */
export class ExchangeStream implements SessionStream {
  readonly #channel: Channel;
  readonly #dependencies: ExchangeDependencies;
  readonly #listener: SessionStreamListener;
  readonly #streaming: Streaming | undefined;
  #hello: Hello;
  /** The welcome of the first request. It is reported when that request has finished. */
  #welcome: AttachWelcome | undefined;
  #isOpen = false;
  /** Cancels the request in flight. */
  #cancel: (() => void) | undefined;
  #isHeard = false;
  #isStaying = false;
  #isOver = false;

  constructor(
    channel: Channel,
    dependencies: ExchangeDependencies,
    listener: SessionStreamListener,
    streaming: Streaming | undefined,
  ) {
    this.#streaming = streaming;
    this.#channel = channel;
    this.#dependencies = dependencies;
    this.#listener = listener;
    this.#hello = dependencies.hello();
    this.#request(new Uint8Array(0));
  }

  /** May be called again only after `onDrain`. */
  sendOperations(operations: Uint8Array): boolean {
    this.#hello = this.#dependencies.hello(this.#hello.attachment);
    this.#request(operations);
    return false;
  }

  /** Sends a heartbeat as a separate call, because the request in flight may take a long time. */
  ping(number: number): void {
    const request = keepAliveOf(this.#dependencies.hello(this.#hello.attachment));
    if (request === undefined) return;
    this.#channel.unary(SessionService.method.keepAlive, request, undefined, (result) => {
      if (this.#isOver) return;
      // Do not report this as a goodbye, which would imply an outcome for the operations.
      if (result.kind !== 'answer') return this.#end(result);
      this.#listener.onPong(number);
      // An idle session has no other response from which to learn of new members.
      const { header } = result.message;
      if (header !== undefined && !this.#isOver) this.#listener.onLeader(header);
    });
  }

  defer(callback: () => void): void {
    queueMicrotask(callback);
  }

  afterInput(callback: () => void): void {
    setTimeout(callback, 0);
  }

  /** Cancels the request in flight, so that another one can be sent. */
  breakOff(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    // A fully answered request finishes on its own, which keeps its connection reusable.
    if (!this.#isHeard || this.#isStaying || !this.#dependencies.isAnswered()) this.breakOff();
  }

  #request(operations: Uint8Array): void {
    this.#isHeard = false;
    this.#isStaying = operations.byteLength > 0 && this.#dependencies.stays();
    const hello = { ...this.#hello, layout: LAYOUT, codes: ERROR_CODES_EDITION };
    const request = create(ExchangeRequestSchema, { hello, operations, stay: this.#isStaying });
    this.#cancel = this.#send(request);
  }

  #send(request: ExchangeRequest): () => void {
    const { exchange } = SessionService.method;
    const onResponse = (response: AttachResponse): void => this.#onResponse(response);
    const onEnd = (end: StreamEnd): void => this.#onRequestEnd(end);
    // The channel of browsers, which have no `streaming`, has `serverStream`.
    return (
      this.#channel.serverStream?.(exchange, request, onResponse, onEnd) ??
      this.#streaming!.exchangeOverStream(this.#channel, request, onResponse, onEnd)
    );
  }

  #onResponse({ welcome, leader, events, replies, goodbye }: AttachResponse): void {
    if (this.#isOver) return;
    if (!this.#isHeard && goodbye === undefined && welcome?.layout !== LAYOUT) {
      return this.#end(garbled(`The session stream does not start with a Welcome message of layout version ${LAYOUT}`));
    }
    this.#isHeard = true;
    if (welcome !== undefined) this.#onWelcome(welcome);
    if (leader !== undefined && this.#isOpen && !this.#isOver) this.#listener.onLeader(leader);
    if (events.length > 0 && !this.#isOver) this.#listener.onEvents(events);
    if (replies.byteLength > 0 && !this.#isOver) {
      const decoded = decodeReplies(replies);
      if (decoded === undefined) return this.#end(garbled('A reply of the session stream cannot be decoded'));
      this.#listener.onReplies(decoded);
    }
    if (goodbye !== undefined) this.#end({ kind: 'goodbye', detail: goodbye });
    return undefined;
  }

  #onWelcome(welcome: AttachWelcome): void {
    if (!this.#isOpen) this.#welcome = welcome;
    else if (welcome.header === undefined)
      this.#end(garbled('The Welcome message of the session stream has no header'));
    else this.#listener.onMet(welcome.header, welcome);
  }

  #onRequestEnd(end: StreamEnd): void {
    this.#cancel = undefined;
    if (this.#isOver) return;
    // If all replies have arrived, the request is complete however its stream was closed.
    const isWhole = end.kind === 'lost' && this.#isHeard && !this.#isStaying && this.#dependencies.isAnswered();
    if (!isWhole) return this.#end(end);
    if (this.#isOpen) return this.#listener.onDrain();
    this.#isOpen = true;
    return this.#listener.onWelcome(this.#welcome!);
  }

  #end(end: SessionStreamEnd): void {
    if (this.#isOver) return;
    this.close();
    this.#listener.onEnd(end);
  }
}
