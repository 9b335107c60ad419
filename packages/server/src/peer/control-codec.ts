import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { peerV1 } from '@zkl/protocol';
import { FRAME } from './frame.js';
import type { FrameCursor } from './frame-cursor.js';
import type { FrameWriter } from './frame-writer.js';

/** What servers say to each other beside the traffic of writes; undefined for what this release does not know. */
export type ControlMessage = Exclude<peerV1.Word['what'], { case: undefined }>;

export function encodeControlMessage(writer: FrameWriter, word: ControlMessage): void {
  const body = toBinary(peerV1.WordSchema, create(peerV1.WordSchema, { what: word }));
  writer.open(FRAME.word, body.byteLength);
  writer.bytes(body);
  writer.seal(0);
}

export function decodeControlMessage(cursor: FrameCursor): ControlMessage | undefined {
  const body = cursor.bytes(cursor.remaining);
  try {
    const { what } = fromBinary(peerV1.WordSchema, body);
    return what.case === undefined ? undefined : what;
  } catch {
    throw cursor.fault('words that cannot be read');
  }
}
