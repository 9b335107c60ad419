import type { ServerId, Zxid } from '@zkl/consensus';
import { create } from '@bufbuild/protobuf';
import { peerV1 } from '@zkl/protocol';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameWriter } from '../frames/frame-writer.ts';

const DIGEST_BYTES = 8;
const ZXID_BYTES = 8;
const MEMBERS_MAX = 1_024;
const VERDICTS = ['unknown', 'agrees', 'differs', 'undecided'] as const;

/**
 * The result of the leader's comparison of one server's state digest with those of all members.
 *
 * - `unknown`: there is no result for this server.
 * - `agrees`: a quorum of witnesses has the same digest as this server, or all members have.
 * - `differs`: a quorum of witnesses shares a digest that is different from this server's.
 * - `undecided`: the digests differ, and none of them has a quorum of witnesses.
 */
export type StateVerdict = (typeof VERDICTS)[number];

/**
 * The digest of a server's state, as 16 hex digits, right after applying the log block that ends at
 * `zxid`.
 */
export interface StatePoint {
  readonly zxid: Zxid;
  readonly digest: string;
}

/** The messages with which servers compare state digests to detect diverged replicas. */
export type DigestMessage =
  /**
   * From the leader: its digest at one zxid, the zxid up to which its log is durable, and its
   * verdict on the receiver's state.
   */
  | {
      readonly kind: 'mark';
      readonly epoch: number;
      readonly point: StatePoint;
      readonly durable: Zxid;
      readonly verdict: StateVerdict;
    }
  /**
   * From a follower: its own digest at the zxid of the leader's mark, or undefined if it has none
   * for that zxid.
   */
  | { readonly kind: 'answer'; readonly zxid: Zxid; readonly digest: string | undefined }
  /**
   * From the leader: the receiver must resync, because the servers in `agreeing` share a digest at
   * `point` that differs from the receiver's.
   */
  | {
      readonly kind: 'resync';
      readonly epoch: number;
      readonly point: StatePoint;
      readonly agreeing: readonly ServerId[];
    };

/** Converts a digest to its form in handshake info and in control messages. */
export function statePointToMessage({ zxid, digest }: StatePoint): peerV1.StateDigest {
  return create(peerV1.StateDigestSchema, { zxid: zxidToBigint(zxid), digest: BigInt(`0x${digest}`) });
}

export function statePointFromMessage({ zxid, digest }: peerV1.StateDigest): StatePoint {
  return { zxid: zxidFromBigint(zxid), digest: digest.toString(16).padStart(2 * DIGEST_BYTES, '0') };
}

export function encodeDigestMessage(writer: FrameWriter, message: DigestMessage): void {
  switch (message.kind) {
    case 'mark':
      writer.open(FRAME.stateMark, 5 + 2 * ZXID_BYTES + DIGEST_BYTES);
      writer.u32(message.epoch);
      writePoint(writer, message.point);
      writer.zxid(message.durable);
      writer.u8(VERDICTS.indexOf(message.verdict));
      break;
    case 'answer':
      writer.open(FRAME.stateMarkAnswer, 1 + ZXID_BYTES + DIGEST_BYTES);
      writer.u8(Number(message.digest !== undefined));
      writePoint(writer, { zxid: message.zxid, digest: message.digest ?? '0'.repeat(2 * DIGEST_BYTES) });
      break;
    case 'resync':
      writer.open(FRAME.resync, 8 + ZXID_BYTES + DIGEST_BYTES + 4 * message.agreeing.length);
      writer.u32(message.epoch);
      writePoint(writer, message.point);
      writer.u32(message.agreeing.length);
      for (const id of message.agreeing) writer.u32(id);
      break;
  }
  writer.seal(0);
}

export function decodeDigestMessage(cursor: FrameCursor): DigestMessage {
  const message = decode(cursor);
  cursor.end();
  return message;
}

function decode(cursor: FrameCursor): DigestMessage {
  if (cursor.kind === FRAME.stateMark) {
    const epoch = cursor.u32();
    const point = readPoint(cursor);
    return { kind: 'mark', epoch, point, durable: cursor.zxid(), verdict: cursor.choice(VERDICTS) };
  }
  if (cursor.kind === FRAME.stateMarkAnswer) {
    const isKnown = cursor.bool();
    const { zxid, digest } = readPoint(cursor);
    return { kind: 'answer', zxid, digest: isKnown ? digest : undefined };
  }
  const epoch = cursor.u32();
  const point = readPoint(cursor);
  const count = cursor.u32();
  if (count > MEMBERS_MAX) throw cursor.fault(`it lists ${count} members, but the limit is ${MEMBERS_MAX}`);
  return { kind: 'resync', epoch, point, agreeing: Array.from({ length: count }, () => cursor.u32()) };
}

function writePoint(writer: FrameWriter, { zxid, digest }: StatePoint): void {
  writer.zxid(zxid);
  writer.bytes(Buffer.from(digest, 'hex'));
}

function readPoint(cursor: FrameCursor): StatePoint {
  return { zxid: cursor.zxid(), digest: cursor.bytes(DIGEST_BYTES).toString('hex') };
}
