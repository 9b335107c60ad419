import { create, toBinary, type DescMessage, type MessageShape } from '@bufbuild/protobuf';
import type { Zxid } from '@zkl/consensus';
import {
  AttachRequestSchema,
  AttachResponseSchema,
  ExchangeRequestSchema,
  type AttachRequest,
  type AttachResponse,
  type ExchangeRequest,
} from '@zkl/protocol';
import type { Permit } from '../../security/auth/permit.js';
import { rejected, type Failure } from '../../base/failure.js';
import { zxidFromBigint } from '../../base/zxid-codec.js';
import type { StreamHello } from '../../coordination/stream/stream-attachment.js';
import { credentialsOf } from '../services/session-ref.js';
import { goodbyeMessage, stepMessage, welcomeMessage, type AttachContext } from '../rpc/attach-messages.js';
import { SessionStream } from '../../coordination/stream/session-stream.js';
import type { SessionStreamDependencies } from '../../coordination/stream/stream-dependencies.js';
import type { StreamPort, StreamStep, StreamWelcome } from '../../coordination/stream/stream-output.js';
import { operationsOf, repliesFrame } from './attach-frames.js';
import { eventsFrame } from './events-frame.js';
import { frameOf } from './grpc-body.js';
import { decodeRequest } from '../rpc/request-limits.js';
import type { RpcStream } from '../rpc/rpc-stream.js';

/** Serves `SessionService.Attach`: connects a `SessionStream` to a call of any protocol. */
export function serveAttach(
  rpc: RpcStream,
  dependencies: SessionStreamDependencies,
  context: AttachContext,
  permit: Permit | undefined,
): void {
  const stream = new SessionStream(dependencies, new RpcPort(rpc, context, rpc.detectsClientGone), permit);
  const waiting: AttachRequest[] = [];
  let inputEnded = false;
  // One socket chunk may hold several messages. Those that arrive while the stream applies
  // backpressure are queued in `waiting`, and delivered here.
  const drainWaiting = (): void => {
    while (waiting.length > 0 && (stream.wantsMore || stream.ended)) feedRequest(stream, waiting.shift()!);
    if (waiting.length === 0) rpc.resume();
    if (waiting.length === 0 && inputEnded) stream.onInputEnd();
  };
  stream.whenWantsMore(drainWaiting);
  rpc.open({
    onMessage: (bytes) => {
      const operations = waiting.length === 0 && stream.wantsMore ? operationsOf(bytes) : undefined;
      if (operations !== undefined) return stream.onOperations(operations);
      const request = decode(AttachRequestSchema, bytes);
      if (request === undefined) return stream.end(rejected('MARSHALLING_ERROR'));
      // The first message, the hello, must bypass the queue: `wantsMore` is false until it is
      // processed.
      const isFirst = !stream.helloReceived;
      if (isFirst || (waiting.length === 0 && stream.wantsMore)) feedRequest(stream, request);
      else waiting.push(request);
      if (waiting.length > 0) rpc.pause();
      return undefined;
    },
    onEnd: () => {
      inputEnded = true;
      drainWaiting();
    },
    onWritable: () => stream.onWritable(),
    onClose: (isClientGone) => (isClientGone ? stream.onClientGone() : stream.end()),
  });
}

/**
 * Serves `SessionService.Exchange`. It is the form of `Attach` for clients that
 * cannot stream requests, and so send their hello and all operations in one message.
 */
export function serveExchange(
  rpc: RpcStream,
  dependencies: SessionStreamDependencies,
  context: AttachContext,
  permit: Permit | undefined,
): void {
  // A client that polls with one HTTP request after another may close its connection in between, so
  // the port must not take a closed connection for a dead client (the argument `false`).
  const stream = new SessionStream(dependencies, new RpcPort(rpc, context, false), permit);
  rpc.open({
    onMessage: (bytes) => {
      const request = stream.helloReceived ? undefined : decode(ExchangeRequestSchema, bytes);
      if (request === undefined) stream.end(rejected('MARSHALLING_ERROR'));
      else feedExchange(stream, request);
    },
    onEnd: () => {
      if (!stream.helloReceived) stream.end(rejected('MARSHALLING_ERROR'));
    },
    onWritable: () => stream.onWritable(),
    onClose: () => stream.end(),
  });
}

/**
 * Event batches of at least this size are sent as separate frames whose bytes all streams share.
 * Otherwise every slow reader would hold its own copy.
 */
const SHARED_BYTES_MIN = 16 * 1024;

class RpcPort implements StreamPort {
  readonly #rpc: RpcStream;
  readonly #context: AttachContext;
  readonly detectsClientGone: boolean;

  constructor(rpc: RpcStream, context: AttachContext, detectsClientGone: boolean) {
    this.detectsClientGone = detectsClientGone;
    this.#rpc = rpc;
    this.#context = context;
  }

  get remoteAddress(): string | undefined {
    return this.#rpc.remoteAddress;
  }

  get writable(): boolean {
    return this.#rpc.writable;
  }

  welcome(zxid: Zxid, fields: StreamWelcome): void {
    this.#send(welcomeMessage(this.#context, zxid, fields));
  }

  step(whole: StreamStep): void {
    const step = this.#sendLarge(whole);
    const { events, replies, pong, leader } = step;
    const [only] = events;
    if (pong !== 0 || leader !== undefined) this.#send(stepMessage(step));
    else if (only === undefined) {
      if (replies.byteLength > 0) this.#rpc.send(repliesFrame(replies));
    } else if (events.length === 1 && only.batch !== undefined && replies.byteLength === 0) {
      this.#rpc.send(eventsFrame(only.batch, only.ids));
    } else this.#send(stepMessage(step));
  }

  /**
   * Sends a step's events up to and including the last large batch. Returns the rest of the step.
   */
  #sendLarge(step: StreamStep): StreamStep {
    const { events, replies } = step;
    if (events.length === 0 || (events.length === 1 && replies.byteLength === 0)) return step;
    let sent = 0;
    for (const [at, { batch, ids, bytes }] of events.entries()) {
      if (batch === undefined || bytes < SHARED_BYTES_MIN) continue;
      if (at > sent) this.#send(stepMessage({ ...EMPTY_STEP, events: events.slice(sent, at) }));
      this.#rpc.send(eventsFrame(batch, ids));
      sent = at + 1;
    }
    return sent === 0 ? step : { ...step, events: events.slice(sent) };
  }

  goodbye(failure: Failure | undefined): void {
    if (failure !== undefined) this.#send(goodbyeMessage(this.#context, failure));
    this.#rpc.end();
  }

  #send(message: AttachResponse): void {
    this.#rpc.send(frameOf(toBinary(AttachResponseSchema, message)));
  }
}

const EMPTY_STEP: StreamStep = { events: [], replies: new Uint8Array(0), pong: 0, leader: undefined };

function decode<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> | undefined {
  try {
    return decodeRequest(schema, bytes);
  } catch {
    return undefined;
  }
}

/** Passes the hello, ping and operations of one `AttachRequest` to the session stream. */
function feedRequest(stream: SessionStream, { hello, operations, ping }: AttachRequest): void {
  if (hello !== undefined) stream.onHello(helloOf(hello));
  if (ping > 0n) stream.onPing(Number(ping));
  if (operations.byteLength > 0) stream.onOperations(operations);
  if (hello === undefined && ping === 0n && operations.byteLength === 0) stream.end(rejected('MARSHALLING_ERROR'));
}

/**
 * Passes an `ExchangeRequest` to the session stream: the hello first, and the operations once the
 * stream is ready for them.
 */
function feedExchange(stream: SessionStream, { hello, operations, stay }: ExchangeRequest): void {
  let isFed = false;
  stream.whenWantsMore(() => {
    if (isFed || !stream.wantsMore) return;
    isFed = true;
    if (operations.byteLength > 0) stream.onOperations(operations);
    if (!stay) stream.onInputEnd();
  });
  feedRequest(stream, create(AttachRequestSchema, hello && { hello }));
}

function helloOf(hello: NonNullable<AttachRequest['hello']>): StreamHello {
  return {
    credentials: hello.session && credentialsOf(hello.session, hello.history),
    attachment: Number(hello.attachment),
    lastSeen: zxidFromBigint(hello.lastSeenZxid),
    layout: hello.layout,
    codes: hello.codes,
    history: hello.history,
    endsWithConnection: hello.endsWithConnection,
    handlesRollback: hello.handlesRollback,
    clientName: hello.clientName,
  };
}
