import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import {
  decodeHandshakeInfo,
  frameHandshakeInfo,
  encodeHandshakeInfo,
  type HandshakeInfoKey,
} from '../../../packages/server/src/peer/messages/handshake-info-codec.ts';
import { FrameCursor } from '../../../packages/server/src/peer/frames/frame-cursor.ts';
import { FrameWriter } from '../../../packages/server/src/peer/frames/frame-writer.ts';
import { PeerError } from '../../../packages/server/src/peer/peer-error.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../../../packages/server/src/peer/connection/empty-handshake-hooks.ts';
import {
  decodeDigestMessage,
  encodeDigestMessage,
  type DigestMessage,
} from '../../../packages/server/src/peer/messages/digest-codec.ts';
import {
  decodeControlMessage,
  encodeControlMessage,
} from '../../../packages/server/src/peer/messages/control-codec.ts';
import {
  decodeMemberReply,
  decodeMemberRequest,
  encodeMemberReply,
  encodeMemberRequest,
} from '../../../packages/server/src/peer/messages/member-request-codec.ts';
import type { MemberReply, MemberRequest } from '../../../packages/server/src/peer/messages/member-request.ts';
import { u32, zxid } from '../../../packages/wire/src/testing/arbitraries.ts';
import { codeOf, must, type FuzzTarget } from '../engine/target.ts';
import { sealFrames } from './peer.ts';

const KEY: HandshakeInfoKey = { secret: 'known to both', role: 'dialler', transcript: [Buffer.from('hello')] };
/**
 * A frame starts with its length, checksum and kind. A handshake info frame then has a 32-byte
 * proof.
 */
const FRAME_BYTES_MIN = 9;
const HEAD_BYTES = FRAME_BYTES_MIN + 32;

const codec = (name: string): string => `packages/server/src/peer/messages/${name}.ts`;
const bytes = fc.uint8Array({ maxLength: 24 });
const hex = fc.option(
  fc.uint8Array({ minLength: 16, maxLength: 16 }).map((id) => Buffer.from(id).toString('hex')),
  { nil: undefined },
);

/**
 * Mutates only the body of the handshake info, and signs it as a peer that knows the secret would.
 */
const about: FuzzTarget = {
  name: 'peer-about',
  covers: [codec('handshake-info-codec')],
  valid: fc
    .record({ history: hex, candidate: hex, committed: zxid, currentEpoch: u32, release: fc.string({ maxLength: 9 }) })
    .map((told) => encodeHandshakeInfo({ ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false), ...told }, KEY))
    .map((frame) => new Uint8Array(frame.subarray(HEAD_BYTES))),
  run: (input) => {
    try {
      const told = decodeHandshakeInfo(new FrameCursor(frameHandshakeInfo(input, KEY).subarray(4)), KEY);
      const again = decodeHandshakeInfo(new FrameCursor(encodeHandshakeInfo(told, KEY).subarray(4)), KEY);
      must(isDeepStrictEqual(again, told), 'an info that means something else when it is said again');
      return told.history === undefined ? 'nameless' : 'named';
    } catch (error) {
      return codeOf(error, PeerError);
    }
  },
};

function written(write: (writer: FrameWriter) => void): Uint8Array {
  const writer = new FrameWriter();
  write(writer);
  return new Uint8Array(Buffer.concat(writer.take()));
}

const words: FuzzTarget = {
  name: 'peer-words',
  covers: [codec('control-codec')],
  valid: fc
    .oneof(
      fc.record({ case: fc.constantFrom('keepCandidate' as const, 'candidateKept' as const), value: bytes }),
      fc.record({ case: fc.constantFrom('prepareLevel' as const, 'levelPrepared' as const), value: u32 }),
    )
    .map((word) => written((writer) => encodeControlMessage(writer, word))),
  seal: sealFrames,
  run: (input) => {
    if (input.length < FRAME_BYTES_MIN) return 'no frame';
    try {
      return decodeControlMessage(new FrameCursor(Buffer.from(input.slice(4))))?.case ?? 'nothing known';
    } catch (error) {
      return codeOf(error, PeerError);
    }
  },
};

const digest = fc.uint8Array({ minLength: 8, maxLength: 8 }).map((eight) => Buffer.from(eight).toString('hex'));
const point = fc.record({ zxid, digest });
const states: FuzzTarget = {
  name: 'peer-states',
  covers: [codec('digest-codec')],
  valid: fc
    .oneof(
      fc.record({
        kind: fc.constant('mark' as const),
        epoch: u32,
        point,
        durable: zxid,
        verdict: fc.constantFrom('unknown' as const, 'differs' as const),
      }),
      fc.record({ kind: fc.constant('answer' as const), zxid, digest: fc.option(digest, { nil: undefined }) }),
      fc.record({
        kind: fc.constant('resync' as const),
        epoch: u32,
        point,
        agreeing: fc.array(fc.integer({ min: 1, max: 65_535 }), { maxLength: 5 }),
      }),
    )
    .map((word: DigestMessage) => written((writer) => encodeDigestMessage(writer, word))),
  seal: sealFrames,
  run: (input) => {
    if (input.length < FRAME_BYTES_MIN) return 'no frame';
    try {
      const word = decodeDigestMessage(new FrameCursor(Buffer.from(input.slice(4))));
      const twin = written((writer) => encodeDigestMessage(writer, word));
      must(
        isDeepStrictEqual(decodeDigestMessage(new FrameCursor(Buffer.from(twin.subarray(4)))), word),
        'a word about a state that means something else when it is said again',
      );
      return word.kind;
    } catch (error) {
      return codeOf(error, PeerError);
    }
  },
};

/** A target for one direction of a request connection. */
function memberFrames<M extends { readonly kind: string }>(
  name: string,
  messages: fc.Arbitrary<M>,
  encode: (message: M) => Buffer,
  decode: (cursor: FrameCursor) => M,
): FuzzTarget {
  const read = (frame: Uint8Array): M => decode(new FrameCursor(Buffer.from(frame.slice(4))));
  return {
    name,
    covers: [codec('member-request-codec')],
    valid: messages.map((message) => new Uint8Array(encode(message))),
    seal: sealFrames,
    run: (input) => {
      if (input.length < FRAME_BYTES_MIN) return 'no frame';
      try {
        const message = read(input);
        must(isDeepStrictEqual(read(encode(message)), message), 'a message that changes when it is encoded again');
        return message.kind;
      } catch (error) {
        return codeOf(error, PeerError);
      }
    },
  };
}

const text = fc.string({ maxLength: 20 });
const serverId = fc.integer({ min: 1, max: 65_535 });
const memberRequests = memberFrames<MemberRequest>(
  'peer-member-requests',
  fc.oneof(
    fc.record({ kind: fc.constant('announce' as const), address: text, wantsVote: fc.boolean() }),
    fc.record({ kind: fc.constant('remove' as const), ids: fc.array(serverId, { maxLength: 5 }) }),
    fc.record({ kind: fc.constant('lead' as const), id: fc.option(serverId, { nil: undefined }) }),
  ),
  encodeMemberRequest,
  decodeMemberRequest,
);
const memberReplies = memberFrames<MemberReply>(
  'peer-member-replies',
  fc.oneof(
    fc.record({ kind: fc.constant('done' as const), id: serverId }),
    fc.record({ kind: fc.constant('redirect' as const), address: text }),
    fc.record({ kind: fc.constantFrom('retry' as const, 'unknown' as const), message: text }),
    fc.record({ kind: fc.constant('refused' as const), code: fc.constant('UNIMPLEMENTED' as const), message: text }),
  ),
  encodeMemberReply,
  decodeMemberReply,
);

/**
 * The fuzz targets for control messages between servers: handshake info, digests and member
 * requests.
 */
export const peerControlTargets: readonly FuzzTarget[] = [about, words, states, memberRequests, memberReplies];
