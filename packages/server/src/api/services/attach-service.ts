import type { HandlerContext, ServiceImpl } from '@connectrpc/connect';
import { create } from '@bufbuild/protobuf';
import {
  AttachRequestSchema,
  type AttachRequest,
  type AttachResponse,
  type ExchangeRequest,
  type SessionService,
} from '@zkl/protocol';
import { permitOf } from '../rpc/rpc-call.js';
import { rejected } from '../../base/failure.js';
import { turnShare } from './turn-share.js';
import { AttachOutbox } from './attach-outbox.js';
import { SessionStream, type SessionStreamDependencies } from '../../coordination/stream/session-stream.js';
import type { StreamHello } from '../../coordination/stream/stream-attachment.js';
import type { UnaryRequests } from './unary-requests.js';
import { zxidFromBigint } from '../../base/zxid-codec.js';

/**
 * How long the answer to an exchange may wait to be whole, in milliseconds. It then goes out at
 * once, which costs a third of what its parts cost.
 */
const WHOLE_WITHIN_MS = 5;

/**
 * The streams of SessionService over Connect: what comes in is told to a SessionStream, and what it
 * makes goes out.
 */
export function attachService(
  unary: UnaryRequests,
  dependencies: SessionStreamDependencies,
): Pick<ServiceImpl<typeof SessionService>, 'attach' | 'exchange'> {
  return {
    // A request that breaks off is the client's end of the stream.
    attach: (requests, context) =>
      serve(unary, dependencies, context, (stream) => readAll(stream, requests).catch(() => stream.end())),
    exchange: (request, context) => {
      // A proxy that keeps answers back until they are whole would keep back the events of watches.
      context.responseHeader.set('x-accel-buffering', 'no');
      const wholeWithinMs = request.stay ? 0 : WHOLE_WITHIN_MS;
      return serve(unary, dependencies, context, (stream) => tellExchange(stream, request), wholeWithinMs);
    },
  };
}

async function* serve(
  unary: UnaryRequests,
  dependencies: SessionStreamDependencies,
  context: HandlerContext,
  tell: (stream: SessionStream) => unknown,
  wholeWithinMs = 0,
): AsyncGenerator<AttachResponse> {
  const outbox = new AttachOutbox({
    header: (zxid) => unary.header(zxid),
    leaderId: () => unary.leaderId,
    valueBytesMax: unary.valueBytesMax,
    writeBytesMax: unary.writeBytesMax,
  });
  const stream = new SessionStream(dependencies, outbox, permitOf(context));
  const onAbort = (): void => stream.end();
  context.signal.addEventListener('abort', onAbort, { once: true });
  tell(stream);
  try {
    if (wholeWithinMs > 0) await outbox.whenEnded(wholeWithinMs);
    while (!outbox.done) {
      for (const { message, bytes } of outbox.take()) {
        await turnShare.take(bytes);
        yield message;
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
    tellStream(stream, request);
    while (!stream.wantsMore && !stream.ended) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
    if (stream.ended) return;
  }
  stream.onInputEnd();
}

/** Tells a stream what a message says. */
export function tellStream(stream: SessionStream, { hello, operations, ping }: AttachRequest): void {
  if (hello !== undefined) stream.onHello(helloOf(hello));
  if (ping > 0n) stream.onPing(Number(ping));
  if (operations.byteLength > 0) stream.onOperations(operations);
  if (hello === undefined && ping === 0n && operations.byteLength === 0) stream.end(rejected('MARSHALLING_ERROR'));
}

/**
 * Tells a stream all that a client has to say that makes one request: the operations once the
 * stream takes them.
 */
export function tellExchange(stream: SessionStream, { hello, operations, stay }: ExchangeRequest): void {
  let isTold = false;
  stream.whenWantsMore(() => {
    if (isTold || !stream.wantsMore) return;
    isTold = true;
    if (operations.byteLength > 0) stream.onOperations(operations);
    if (!stay) stream.onInputEnd();
  });
  tellStream(stream, create(AttachRequestSchema, hello && { hello }));
}

function helloOf({
  session,
  attachment,
  lastSeenZxid,
  layout,
  codes,
  history,
  endsWithConnection,
}: NonNullable<AttachRequest['hello']>): StreamHello {
  return {
    claim: session === undefined ? undefined : { session: zxidFromBigint(session.sessionId), secret: session.secret },
    attachment: Number(attachment),
    lastSeen: zxidFromBigint(lastSeenZxid),
    layout,
    codes,
    history,
    endsWithConnection,
  };
}
