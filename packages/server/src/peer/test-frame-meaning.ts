import { decodeForwardReplies, decodeForwards } from './forward-codec.js';
import { FRAME } from './frame.js';
import { FrameCursor } from './frame-cursor.js';
import { decodeMessage } from './message-codec.js';
import { decodeSnapshotAlive, decodeSnapshotChunk, decodeSnapshotEnd } from './snapshot-codec.js';
import { decodeMoved, decodeTouch, decodeTouchAck } from './touch-codec.js';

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
