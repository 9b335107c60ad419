import type { HandlerContext, ServiceImpl } from '@connectrpc/connect';
import { create } from '@bufbuild/protobuf';
import {
  AttachRequestSchema,
  type AttachRequest,
  type AttachResponse,
  type ExchangeRequest,
  type SessionService,
} from '@zkl/protocol';
import { CALL_HOLDING, permitOf, REMOTE_ADDRESS } from '../rpc/rpc-call.js';
import { rejected } from '../../base/failure.js';
import { eventLoopBudget } from './event-loop-budget.js';
import { AttachOutbox } from './attach-outbox.js';
import { SessionStream } from '../../coordination/stream/session-stream.js';
import type { SessionStreamDependencies } from '../../coordination/stream/stream-dependencies.js';
import type { StreamHello } from '../../coordination/stream/stream-attachment.js';
import { credentialsOf } from './session-ref.js';
import type { UnaryRequests } from './unary-requests.js';
import { zxidFromBigint } from '../../base/zxid-codec.js';

/**
 * How long an Exchange response is held back in the hope that it completes, in milliseconds.
 * Sending it in one piece costs a third of sending its messages separately.
 */
const COALESCE_MS = 5;

/**
 * Implements `SessionService.Attach` and `Exchange` for Connect: feeds the requests to a
 * `SessionStream`, and yields its output as responses.
 */
export function attachService(
  unary: UnaryRequests,
  dependencies: SessionStreamDependencies,
): Pick<ServiceImpl<typeof SessionService>, 'attach' | 'exchange'> {
  return {
    // If reading the requests fails, the client has aborted the call, so close the stream.
    attach: (requests, context) =>
      serve(unary, dependencies, context, (stream) => readAll(stream, requests).catch(() => stream.end())),
    exchange: (request, context) => {
      // Ask proxies such as nginx not to buffer the response, which would delay watch events.
      context.responseHeader.set('x-accel-buffering', 'no');
      const coalesceMs = request.stay ? 0 : COALESCE_MS;
      return serve(unary, dependencies, context, (stream) => feedExchange(stream, request), coalesceMs);
    },
  };
}

async function* serve(
  unary: UnaryRequests,
  dependencies: SessionStreamDependencies,
  context: HandlerContext,
  feed: (stream: SessionStream) => unknown,
  coalesceMs = 0,
): AsyncGenerator<AttachResponse> {
  const holding = context.values.get(CALL_HOLDING);
  const outbox = new AttachOutbox(
    {
      header: (zxid) => unary.header(zxid),
      leaderId: () => unary.leaderId,
      valueBytesMax: unary.valueBytesMax,
      writeBytesMax: unary.writeBytesMax,
    },
    context.values.get(REMOTE_ADDRESS),
    holding,
  );
  const stream = new SessionStream(dependencies, outbox, permitOf(context));
  const onAbort = (): void => stream.end();
  context.signal.addEventListener('abort', onAbort, { once: true });
  feed(stream);
  try {
    if (coalesceMs > 0) await outbox.whenEnded(coalesceMs);
    while (!outbox.done) {
      for (const { message, bytes } of outbox.take()) {
        await eventLoopBudget.take(bytes);
        yield message;
        holding?.add('bufferedBytes', -message.replies.byteLength);
      }
      stream.onWritable();
      await outbox.whenFilled();
    }
  } finally {
    context.signal.removeEventListener('abort', onAbort);
    stream.end();
  }
}

async function readAll(stream: SessionStream, requests: AsyncIterable<AttachRequest>): Promise<void> {
  let wake = (): void => undefined;
  stream.whenWantsMore(() => wake());
  for await (const request of requests) {
    feedRequest(stream, request);
    while (!stream.wantsMore && !stream.ended) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
    if (stream.ended) return;
  }
  stream.onInputEnd();
}

/** Passes the hello, ping and operations of one `AttachRequest` to the session stream. */
export function feedRequest(stream: SessionStream, { hello, operations, ping }: AttachRequest): void {
  if (hello !== undefined) stream.onHello(helloOf(hello));
  if (ping > 0n) stream.onPing(Number(ping));
  if (operations.byteLength > 0) stream.onOperations(operations);
  if (hello === undefined && ping === 0n && operations.byteLength === 0) stream.end(rejected('MARSHALLING_ERROR'));
}

/**
 * Passes an `ExchangeRequest` to the session stream: the hello first, and the operations once the
 * stream is ready for them.
 */
export function feedExchange(stream: SessionStream, { hello, operations, stay }: ExchangeRequest): void {
  let isFed = false;
  stream.whenWantsMore(() => {
    if (isFed || !stream.wantsMore) return;
    isFed = true;
    if (operations.byteLength > 0) stream.onOperations(operations);
    if (!stay) stream.onInputEnd();
  });
  feedRequest(stream, create(AttachRequestSchema, hello && { hello }));
}

function helloOf({
  session,
  attachment,
  lastSeenZxid,
  layout,
  codes,
  history,
  endsWithConnection,
  handlesRollback,
  clientName,
}: NonNullable<AttachRequest['hello']>): StreamHello {
  return {
    credentials: session && credentialsOf(session, history),
    attachment: Number(attachment),
    lastSeen: zxidFromBigint(lastSeenZxid),
    layout,
    codes,
    history,
    endsWithConnection,
    handlesRollback,
    clientName,
  };
}
