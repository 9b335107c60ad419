import type { ServerId, Zxid } from '@zkl/consensus';
import { PEER_MAGIC } from '../frames/peer-magic.ts';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import { FrameWriter } from '../frames/frame-writer.ts';
import { PeerError, REFUSAL_CODES, type RefusalCode } from '../peer-error.ts';

/** An inclusive range of peer protocol versions. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

/** What a peer connection will carry: ordinary messages, one snapshot, or one member request. */
export type Purpose =
  | { readonly kind: 'messages' }
  | { readonly kind: 'request' }
  | { readonly kind: 'snapshot'; readonly attempt: number; readonly zxid: Zxid; readonly sizeBytes: number };

/** The first frame of the handshake, sent by the dialling server. */
export interface Hello {
  readonly versions: VersionRange;
  readonly clusterId: string;
  /** 0 if the sender has no id yet. */
  readonly from: ServerId;
  /** 0 on a request connection, which any server accepts. */
  readonly to: ServerId;
  /** Random bytes generated when the sender starts, so that peers can detect a restart. */
  readonly incarnation: Buffer;
  readonly nonce: Buffer;
  readonly purpose: Purpose;
}

/** The second frame of the handshake: the accepting server's response to the hello. */
export interface Challenge {
  readonly version: number;
  readonly server: ServerId;
  readonly incarnation: Buffer;
  readonly nonce: Buffer;
}

/**
 * The reason why a server closes a peer connection. It may be sent at any time, in place of any
 * other frame. `detail` is the error message for the receiver's log.
 */
export interface Refusal {
  readonly code: RefusalCode;
  readonly detail: string;
}

export const INCARNATION_BYTES = 8;
export const NONCE_BYTES = 32;
const PROOF_BYTES = 32;
/** The maximum length of a cluster id, in bytes of UTF-8. */
export const CLUSTER_ID_BYTES_MAX = 255;
const DETAIL_BYTES_MAX = 1_024;
const SNAPSHOT_BYTES = 8 + 8 + 8;

/**
 * Encodes the start of a peer connection: the magic bytes and the hello frame. In every protocol
 * version, the frame must start with the range of supported versions.
 */
export function encodeHello(hello: Hello): { readonly magic: Buffer; readonly frame: Buffer } {
  const clusterId = Buffer.from(hello.clusterId);
  const purposeBytes = hello.purpose.kind === 'snapshot' ? SNAPSHOT_BYTES : 0;
  const frame = frameOf(
    FRAME.hello,
    4 + 1 + clusterId.byteLength + 4 + INCARNATION_BYTES + NONCE_BYTES + 1 + purposeBytes,
    (writer) => {
      writer.u16(hello.versions.min);
      writer.u16(hello.versions.max);
      writer.u8(clusterId.byteLength);
      writer.bytes(clusterId);
      writer.u16(hello.from);
      writer.u16(hello.to);
      writer.bytes(hello.incarnation);
      writer.bytes(hello.nonce);
      writer.u8(PURPOSES.indexOf(hello.purpose.kind));
      if (hello.purpose.kind !== 'snapshot') return;
      writer.u53(hello.purpose.attempt);
      writer.zxid(hello.purpose.zxid);
      writer.u53(hello.purpose.sizeBytes);
    },
  );
  return { magic: PEER_MAGIC, frame };
}

/**
 * Decodes only the version range of a hello. Check it before calling `decodeHello`, because other
 * protocol versions may lay out the remaining fields differently.
 */
export function decodeHelloVersions(cursor: FrameCursor): VersionRange {
  const versions = { min: cursor.u16(), max: cursor.u16() };
  if (versions.min > versions.max) throw cursor.fault('the minimum protocol version is greater than the maximum');
  return versions;
}

/** Decodes the fields of a hello that follow the version range. */
export function decodeHello(cursor: FrameCursor, versions: VersionRange): Hello {
  const clusterId = cursor.bytes(cursor.u8()).toString();
  const from = cursor.u16();
  const to = cursor.u16();
  const incarnation = cursor.bytes(INCARNATION_BYTES);
  const nonce = cursor.bytes(NONCE_BYTES);
  const kind = cursor.choice(PURPOSES);
  const purpose: Purpose =
    kind !== 'snapshot' ? { kind } : { kind, attempt: cursor.u53(), zxid: cursor.zxid(), sizeBytes: cursor.u53() };
  cursor.end();
  return { versions, clusterId, from, to, incarnation, nonce, purpose };
}

const PURPOSES = ['messages', 'snapshot', 'request'] as const;

export function encodeChallenge(challenge: Challenge): Buffer {
  return frameOf(FRAME.challenge, 4 + INCARNATION_BYTES + NONCE_BYTES, (writer) => {
    writer.u16(challenge.version);
    writer.u16(challenge.server);
    writer.bytes(challenge.incarnation);
    writer.bytes(challenge.nonce);
  });
}

export function decodeChallenge(cursor: FrameCursor): Challenge {
  const challenge = {
    version: cursor.u16(),
    server: cursor.u16(),
    incarnation: cursor.bytes(INCARNATION_BYTES),
    nonce: cursor.bytes(NONCE_BYTES),
  };
  cursor.end();
  return challenge;
}

/**
 * Encodes an HMAC that proves knowledge of the peer secret. The dialling server sends it as
 * `proof`; the accepting server sends its own as `welcome`, the last frame of the handshake.
 */
export function encodeProof(kind: 'proof' | 'welcome', proof: Buffer): Buffer {
  return frameOf(FRAME[kind], PROOF_BYTES, (writer) => writer.bytes(proof));
}

export function decodeProof(cursor: FrameCursor): Buffer {
  const proof = cursor.bytes(PROOF_BYTES);
  cursor.end();
  return proof;
}

export function encodeRefusal(refusal: Refusal): Buffer {
  const detail = Buffer.from(refusal.detail).subarray(0, DETAIL_BYTES_MAX);
  return frameOf(FRAME.refusal, 1 + 2 + detail.byteLength, (writer) => {
    writer.u8(REFUSAL_CODES.indexOf(refusal.code) + 1);
    writer.u16(detail.byteLength);
    writer.bytes(detail);
  });
}

/**
 * Decodes a refusal frame into an error. An unknown code from a later release becomes
 * `MALFORMED_FRAME`, but the message is preserved.
 */
export function decodeRefusal(cursor: FrameCursor): PeerError {
  const code = REFUSAL_CODES[cursor.u8() - 1] ?? 'MALFORMED_FRAME';
  const detail = cursor.bytes(cursor.u16()).toString();
  return new PeerError(code, detail);
}

export function frameOf(kind: number, fieldBytes: number, write: (writer: FrameWriter) => void): Buffer {
  const writer = new FrameWriter();
  writer.open(kind, fieldBytes);
  write(writer);
  writer.seal(0);
  return Buffer.concat(writer.take());
}
