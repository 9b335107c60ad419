import { create, toBinary, type DescMethodBiDiStreaming } from '@bufbuild/protobuf';
import {
  AttachResponseSchema,
  ExchangeRequestSchema,
  KeepAliveRequestSchema,
  SessionService,
  type AttachResponse,
  type AttachWelcome,
  type ExchangeRequest,
} from '@zkl/protocol/lean';
import { decodeReplies, ERROR_CODES_EDITION } from '@zkl/wire';
import { decodeAnswer, garbled } from '../channel/call-results.js';
import type { Channel, StreamEnd } from '../channel/channel.js';
import {
  LAYOUT,
  type Hello,
  type SessionStream,
  type SessionStreamEnd,
  type SessionStreamListener,
} from './session-stream.js';

/** What the requests of an exchange say, and when they are over. */
export interface ExchangeDependencies {
  /** Made anew for each request. @param attachment - The number that the first one had. */
  hello(attachment?: bigint): Hello;
  /** Whether every operation that was sent has its reply. */
  isAnswered(): boolean;
  /**
   * Whether the answer to what is sent now goes on when all of it is answered: with the events of
   * watches.
   */
  stays(): boolean;
}

/**
 * A session stream for whoever cannot stream requests: browsers, and clients behind what passes no
 * streams on.
 *
 * It makes requests, one at a time, so that operations stay in order. Each takes along all that was
 * asked for since the one before, and a hello, because behind a load balancer it may meet another
 * server. The first has nothing but the hello: only a server that is known to have the client's
 * data is sent operations.
 */
export class ExchangeStream implements SessionStream {
  readonly #channel: Channel;
  readonly #dependencies: ExchangeDependencies;
  readonly #listener: SessionStreamListener;
  #hello: Hello;
  /** Of the first request: told when that has ended. */
  #welcome: AttachWelcome | undefined;
  #isOpen = false;
  /** Ends the request that is under way. */
  #cancel: (() => void) | undefined;
  #keepRequestAlive: ((on: boolean) => void) | undefined;
  #isHeard = false;
  #isStaying = false;
  #isOver = false;

  constructor(channel: Channel, dependencies: ExchangeDependencies, listener: SessionStreamListener) {
    this.#channel = channel;
    this.#dependencies = dependencies;
    this.#listener = listener;
    this.#hello = dependencies.hello();
    this.#request(new Uint8Array(0));
  }

  /** Only when `onDrain` has come since the last time. */
  sendOperations(operations: Uint8Array): boolean {
    this.#hello = this.#dependencies.hello(this.#hello.attachment);
    this.#request(operations);
    return false;
  }

  /** By a call beside the request that is under way: that may wait for long. */
  ping(number: number): void {
    const { session, history } = this.#hello;
    if (session === undefined) return;
    const request = create(KeepAliveRequestSchema, { session, ...(history && { history }) });
    this.#channel.unary(SessionService.method.keepAlive, request, undefined, (result) => {
      if (this.#isOver) return;
      if (result.kind === 'answer') this.#listener.onPong(number);
      // No goodbye: that would say what became of the operations.
      else this.#end(result);
    });
  }

  defer(callback: () => void): void {
    queueMicrotask(callback);
  }

  afterInput(callback: () => void): void {
    setTimeout(callback, 0);
  }

  keepAlive(on: boolean): void {
    this.#keepRequestAlive?.(on);
  }

  /** Gives up the request that is under way, and takes another one. */
  breakOff(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    // One that is answered ends by itself, and leaves its connection to others.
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
    if (this.#channel.serverStream !== undefined)
      return this.#channel.serverStream(exchange, request, onResponse, onEnd);
    if (this.#channel.openStream === undefined) {
      queueMicrotask(() => onEnd({ kind: 'unimplemented' }));
      return () => undefined;
    }
    // A stream in both directions, of which one message is sent.
    const stream = this.#channel.openStream(exchange as unknown as DescMethodBiDiStreaming, {
      onMessage: (message) => {
        const response = decodeAnswer(AttachResponseSchema, message);
        if (response.kind === 'answer') onResponse(response.message);
        else this.#end(response);
      },
      onDrain: () => undefined,
      onEnd,
    });
    this.#keepRequestAlive = (on) => stream.keepAlive(on);
    stream.send(toBinary(ExchangeRequestSchema, request));
    stream.end?.();
    return () => stream.close();
  }

  #onResponse({ welcome, leader, events, replies, goodbye }: AttachResponse): void {
    if (this.#isOver) return;
    if (!this.#isHeard && goodbye === undefined && welcome?.layout !== LAYOUT) {
      return this.#end(garbled('The session stream does not start with a Welcome message of layout version 1'));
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
    else this.#listener.onMet(welcome.header);
  }

  #onRequestEnd(end: StreamEnd): void {
    this.#cancel = undefined;
    this.#keepRequestAlive = undefined;
    if (this.#isOver) return;
    // Whatever ended it: there was nothing more to come.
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
