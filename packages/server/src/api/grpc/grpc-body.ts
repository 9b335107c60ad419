import type { ServerHttp2Stream } from 'node:http2';
import { Code, ConnectError } from '@connectrpc/connect';
import { ByteWriter, FRAME_HEAD_BYTES } from '@zkl/wire';
import { uploadsOf } from '../port/pings-during-upload.js';
import { toConnectError } from '../rpc/connect-error.js';
import { tooLarge } from '../rpc/request-decoding-limits.js';
import type { PartialRequests } from '../rpc/partial-requests.js';
import { rejected } from '../../base/errors/request-failure.js';

const FLAG_COMPRESSED = 1;

/**
 * Reads the single request message of a unary gRPC call, subject to the limits on message size and
 * on partial requests.
 *
 * @param onClose - Called once when either side closes the stream. It shares this function's
 *   `close` listener, because every additional listener adds CPU time to each call.
 * @param done - Called once, with the message or an error. Not called if the stream closes before
 *   the request is complete.
 */
export function readMessage(
  stream: ServerHttp2Stream,
  readMaxBytes: number,
  partialRequests: PartialRequests,
  onClose: () => void,
  done: (message: Uint8Array | undefined, error: ConnectError | undefined) => void,
): void {
  let first: Buffer | undefined;
  // Further chunks are copied instead of being kept: one of a single byte takes a hundred.
  let more: ByteWriter | undefined;
  let bytes = 0;
  let over = false;
  const fail = (error: ConnectError): void => {
    over = true;
    partialRequest.end();
    first = more = undefined;
    done(undefined, error);
  };
  const partialRequest = partialRequests.begin((why) => fail(toConnectError(rejected(why), 0)), uploadsOf(stream));
  stream.on('close', () => {
    partialRequest.end();
    onClose();
    // A closed stream survives until the next full garbage collection. Through its listeners, all
    // objects of the call would survive too, and be copied to the old generation.
    stream.removeAllListeners('data').removeAllListeners('end').removeAllListeners('close');
  });
  stream.on('data', (chunk: Buffer) => {
    if (over) return;
    bytes += chunk.byteLength;
    partialRequest.hold(bytes);
    if (over) return;
    if (bytes > readMaxBytes + FRAME_HEAD_BYTES) return fail(tooLarge(readMaxBytes));
    if (first === undefined) {
      first = chunk;
      // The prefix announces the length, so an oversized message is rejected before it is uploaded.
      if (bytes >= FRAME_HEAD_BYTES && chunk.readUInt32BE(1) > readMaxBytes) return fail(tooLarge(readMaxBytes));
      return;
    }
    if (more === undefined) (more = new ByteWriter(bytes)).raw(first);
    more.raw(chunk);
  });
  stream.on('end', () => {
    if (over) return;
    partialRequest.end();
    const body = more === undefined ? first : Buffer.from(more.bytes.buffer, 0, bytes);
    // The gRPC specification, like Connect, prescribes UNIMPLEMENTED for a wrong number of
    // messages.
    if (body === undefined) return fail(new ConnectError('missing input message', Code.Unimplemented));
    if (body.byteLength < FRAME_HEAD_BYTES) return fail(malformed('the length prefix of the message is truncated'));
    if ((body[0]! & FLAG_COMPRESSED) !== 0)
      return fail(new ConnectError('the message is marked as compressed, but grpc-encoding is not set', Code.Internal));
    const length = body.readUInt32BE(1);
    if (length > body.byteLength - FRAME_HEAD_BYTES) return fail(malformed('the message is truncated'));
    if (length < body.byteLength - FRAME_HEAD_BYTES)
      return fail(new ConnectError('a unary call must not have more than one message', Code.Unimplemented));
    over = true;
    done(body.subarray(FRAME_HEAD_BYTES), undefined);
  });
}

/** Copies a message into a new buffer behind its gRPC length prefix. It is `unpooled`. */
export function frameOf(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafeSlow(FRAME_HEAD_BYTES + message.byteLength);
  frame[0] = 0;
  frame.writeUInt32BE(message.byteLength, 1);
  frame.set(message, FRAME_HEAD_BYTES);
  return frame;
}

function malformed(what: string): ConnectError {
  return new ConnectError(`protocol error: ${what}`, Code.InvalidArgument);
}
