import { decodeControlMessage } from '../peer/messages/control-codec.ts';
import { decodeDigestMessage } from '../peer/messages/digest-codec.ts';
import { decodeForwardReplies, decodeForwards } from '../peer/messages/forward-codec.ts';
import { FRAME } from '../peer/frames/frame.ts';
import { FrameCursor } from '../peer/frames/frame-cursor.ts';
import { decodeMessage } from '../peer/messages/message-codec.ts';
import { decodeSnapshotAlive, decodeSnapshotChunk, decodeSnapshotEnd } from '../peer/messages/snapshot-codec.ts';
import { decodeMoved, decodeTouch, decodeTouchAck } from '../peer/messages/touch-codec.ts';

/**
 * Decodes a post-handshake frame into a plain value that tests compare with recorded fixtures.
 * `frame` starts at its checksum, without the length prefix.
 */
export function meaningOf(frame: Buffer): unknown {
  const cursor = new FrameCursor(frame);
  switch (cursor.kind) {
    case FRAME.linkPing:
    case FRAME.linkPong:
      return { nonce: cursor.u32() };
    case FRAME.forward:
      return decodeForwards(cursor);
    case FRAME.forwardReply:
      return decodeForwardReplies(cursor);
    case FRAME.touch:
      return decodeTouch(cursor);
    case FRAME.touchAck:
      return decodeTouchAck(cursor);
    case FRAME.sessionMoved:
      return decodeMoved(cursor);
    case FRAME.dataLimit:
      return { bytes: cursor.u53() };
    case FRAME.stateMark:
    case FRAME.stateMarkAnswer:
    case FRAME.resync:
      return decodeDigestMessage(cursor);
    case FRAME.control:
      // The fields are Protobuf, whose compatibility `buf breaking` checks.
      return { case: decodeControlMessage(cursor)?.case };
    case FRAME.snapshotChunk:
      return decodeSnapshotChunk(cursor);
    case FRAME.snapshotEnd:
      return decodeSnapshotEnd(cursor);
    case FRAME.snapshotAlive:
      return decodeSnapshotAlive(cursor);
    case FRAME.snapshotInstalled:
      return {};
    default:
      return decodeMessage(cursor);
  }
}
