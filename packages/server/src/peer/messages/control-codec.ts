import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { peerV1 } from '@zkl/protocol';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameWriter } from '../frames/frame-writer.ts';
import type { SessionTouch } from './touch-codec.ts';

/**
 * An infrequent message between servers that is not on the write path. It is encoded as protobuf,
 * so later releases can add cases.
 */
export type ControlMessage = Exclude<peerV1.Word['what'], { case: undefined }>;

export function encodeControlMessage(writer: FrameWriter, message: ControlMessage): void {
  const body = toBinary(peerV1.WordSchema, create(peerV1.WordSchema, { what: message }));
  writer.open(FRAME.control, body.byteLength);
  writer.bytes(body);
  writer.seal(0);
}

/** Decodes a control message. Returns undefined for a case that this release does not know. */
export function decodeControlMessage(cursor: FrameCursor): ControlMessage | undefined {
  const body = cursor.bytes(cursor.remaining);
  try {
    const { what } = fromBinary(peerV1.WordSchema, body);
    return what.case === undefined ? undefined : what;
  } catch {
    throw cursor.fault('the control message is not valid protobuf');
  }
}

/**
 * Builds the message that notifies the leader that a client's stream has closed, for a session that
 * expires as soon as its connection is lost.
 */
export function connectionEndedMessage({ session, attachment }: SessionTouch): ControlMessage {
  const fields = { sessionEpoch: session.epoch, sessionCounter: session.counter, attachment: BigInt(attachment) };
  return { case: 'connectionEnded', value: create(peerV1.ConnectionEndedSchema, fields) };
}

/** Extracts the session id and the number of the closed stream from a `connectionEnded` message. */
export function lostStreamOf(ended: peerV1.ConnectionEnded): SessionTouch {
  const { sessionEpoch: epoch, sessionCounter: counter, attachment } = ended;
  return { session: { epoch, counter }, attachment: Number(attachment) };
}
