import { encodeBytesField, FRAME_HEAD_BYTES, FRAME_MESSAGE, onlyBytesField, writeFrameHead } from '@zkl/wire';

const OPERATIONS_FIELD = 2;
const REPLIES_FIELD = 3;

/**
 * Fast path for an `AttachRequest` that contains only `operations`: returns that field as a view,
 * without decoding the message. Returns undefined for any other message.
 */
export function operationsOf(request: Uint8Array): Uint8Array | undefined {
  return onlyBytesField(OPERATIONS_FIELD, request);
}

/**
 * Fast path that encodes an `AttachResponse` with only `replies` as a gRPC frame, byte for byte as
 * the generated code would. `replies` must not be empty.
 */
export function repliesFrame(replies: Uint8Array): Uint8Array {
  const frame = encodeBytesField(REPLIES_FIELD, replies, FRAME_HEAD_BYTES);
  writeFrameHead(frame, FRAME_MESSAGE, frame.byteLength - FRAME_HEAD_BYTES);
  return frame;
}
