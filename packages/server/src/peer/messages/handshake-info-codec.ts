import { createHmac, timingSafeEqual } from 'node:crypto';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { peerV1 } from '@zkl/protocol';
import type { HandshakeInfo } from './handshake-info.ts';
import { LEVEL_PLANS } from '@zkl/wire';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';
import { statePointFromMessage, statePointToMessage } from './digest-codec.ts';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import { frameOf } from './handshake-codec.ts';
import { PeerError } from '../peer-error.ts';

/**
 * The size of the HMAC at the start of a handshake info frame; the protobuf message `About` follows
 * it. The HMAC covers both that message and the handshake transcript, so the info cannot be
 * modified or replayed.
 */
const PROOF_BYTES = 32;

/** The inputs, apart from the message itself, of the HMAC that authenticates handshake info. */
export interface HandshakeInfoKey {
  readonly secret: string;
  readonly role: 'dialler' | 'acceptor';
  readonly transcript: readonly Buffer[];
}

export function encodeHandshakeInfo(info: HandshakeInfo, key: HandshakeInfoKey): Buffer {
  return frameHandshakeInfo(toBinary(peerV1.AboutSchema, toMessage(info)), key);
}

/** Wraps already encoded handshake info in a frame, together with its HMAC. */
export function frameHandshakeInfo(body: Uint8Array, key: HandshakeInfoKey): Buffer {
  return frameOf(FRAME.handshakeInfo, PROOF_BYTES + body.byteLength, (writer) => {
    writer.bytes(proofOf(key, body));
    writer.bytes(body);
  });
}

export function decodeHandshakeInfo(cursor: FrameCursor, key: HandshakeInfoKey): HandshakeInfo {
  const proof = cursor.bytes(PROOF_BYTES);
  const body = cursor.bytes(cursor.remaining);
  if (!timingSafeEqual(proof, proofOf(key, body))) {
    throw new PeerError('BAD_PROOF', 'the peer handshake info failed its HMAC check: it was modified in transit');
  }
  try {
    return fromMessage(fromBinary(peerV1.AboutSchema, body));
  } catch (error) {
    throw new PeerError('MALFORMED_FRAME', 'the peer handshake info cannot be decoded', { cause: error });
  }
}

function proofOf({ secret, role, transcript }: HandshakeInfoKey, body: Uint8Array): Buffer {
  const hmac = createHmac('sha256', secret).update(`zkl peer about ${role}\0`);
  for (const part of transcript) hmac.update(part);
  return hmac.update(body).digest();
}

function toMessage(own: HandshakeInfo): peerV1.About {
  const { remembered } = own;
  return create(peerV1.AboutSchema, {
    release: own.release,
    level: own.level,
    levelMax: own.levelMax,
    levelPrepared: own.levelPrepared,
    levelPlan: LEVEL_PLANS.indexOf(own.levelPlan),
    valueBytesPossible: BigInt(own.valueBytesPossible),
    members: [...own.members],
    membersZxid: own.membersZxid === undefined ? 0n : zxidToBigint(own.membersZxid),
    restoring: own.isRestoring,
    mayBootstrap: own.mayBootstrap,
    address: own.address,
    listedAddress: own.listedAddress,
    asks: own.isQuery,
    knowsItself: own.logRecovered,
    serving: own.serving,
    empty: own.empty,
    currentEpoch: own.currentEpoch,
    committed: zxidToBigint(own.committed),
    history: bytesOf(own.history),
    parent: bytesOf(own.parent),
    candidate: bytesOf(own.candidate),
    epochs: own.epochs.map(({ epoch, leader, timeMs }) => ({ epoch, leader, timeMs: BigInt(timeMs) })),
    digests: own.digests.map(statePointToMessage),
    life: bytesOf(own.dataIncarnation),
    recovering: own.isRecovering === true,
    listedLife: bytesOf(own.listedIncarnation),
    protections: bytesOf(own.protections),
    supersededBy: bytesOf(own.supersededBy),
    ...(remembered === undefined
      ? {}
      : {
          remembered: {
            epoch: remembered.epoch,
            durable: zxidToBigint(remembered.durable),
            life: bytesOf(remembered.dataIncarnation),
          },
        }),
    limits: { valueBytesMax: BigInt(own.limits.valueBytesMax), sessionsMax: BigInt(own.limits.sessionsMax) },
  });
}

function fromMessage(about: peerV1.About): HandshakeInfo {
  const { remembered, limits } = about;
  return {
    release: about.release,
    level: about.level,
    levelMax: about.levelMax,
    levelPrepared: about.levelPrepared,
    levelPlan: LEVEL_PLANS[about.levelPlan] ?? 'wait',
    valueBytesPossible: numberOf(about.valueBytesPossible),
    members: [...about.members].sort((a, b) => a - b),
    membersZxid: about.membersZxid === 0n ? undefined : zxidFromBigint(about.membersZxid),
    isRestoring: about.restoring,
    mayBootstrap: about.mayBootstrap,
    address: about.address,
    listedAddress: about.listedAddress,
    isQuery: about.asks,
    logRecovered: about.knowsItself,
    serving: about.serving,
    empty: about.empty,
    currentEpoch: about.currentEpoch,
    committed: zxidFromBigint(about.committed),
    history: hexOf(about.history),
    parent: hexOf(about.parent),
    candidate: hexOf(about.candidate),
    protections: hexOf(about.protections),
    supersededBy: hexOf(about.supersededBy),
    epochs: about.epochs.map(({ epoch, leader, timeMs }) => ({ epoch, leader, timeMs: numberOf(timeMs) })),
    digests: about.digests.map(statePointFromMessage),
    dataIncarnation: hexOf(about.life) ?? '',
    isRecovering: about.recovering || undefined,
    listedIncarnation: hexOf(about.listedLife),
    remembered:
      remembered === undefined
        ? undefined
        : {
            epoch: remembered.epoch,
            durable: zxidFromBigint(remembered.durable),
            dataIncarnation: hexOf(remembered.life) ?? '',
          },
    limits: { valueBytesMax: numberOf(limits?.valueBytesMax), sessionsMax: numberOf(limits?.sessionsMax) },
  };
}

function bytesOf(hex: string | undefined): Uint8Array {
  return Buffer.from(hex ?? '', 'hex');
}

function hexOf(bytes: Uint8Array): string | undefined {
  return bytes.byteLength === 0 ? undefined : Buffer.from(bytes).toString('hex');
}

function numberOf(value = 0n): number {
  return Math.min(Number(value), Number.MAX_SAFE_INTEGER);
}
