import {
  create,
  fromBinary,
  toBinary,
  type DescMessage,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { SERVER_ID_MAX } from '@zkl/consensus';
import { peerV1 } from '@zkl/protocol';
import { ERROR_CODE_NAMES } from '@zkl/wire';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import { frameOf } from './handshake-codec.ts';
import type { MemberReply, MemberRequest } from './member-request.ts';

export function encodeMemberRequest(request: MemberRequest): Buffer {
  const frame = encoder(FRAME.memberRequest, peerV1.MemberRequestSchema);
  if (request.kind === 'announce') return frame({ what: { case: 'announce', value: request } });
  if (request.kind === 'remove') return frame({ what: { case: 'remove', value: { ids: [...request.ids] } } });
  return frame({ what: { case: 'lead', value: request.id ?? 0 } });
}

export function decodeMemberRequest(cursor: FrameCursor): MemberRequest {
  const { what } = parse(cursor, peerV1.MemberRequestSchema);
  if (what.case === undefined) throw cursor.fault('this release does not know the request');
  if (what.case === 'remove') return { kind: 'remove', ids: what.value.ids };
  if (what.case === 'lead') return { kind: 'lead', id: what.value === 0 ? undefined : what.value };
  return { kind: 'announce', address: what.value.address, wantsVote: what.value.wantsVote };
}

export function encodeMemberReply(reply: MemberReply): Buffer {
  const frame = encoder(FRAME.memberReply, peerV1.MemberReplySchema);
  if (reply.kind === 'done') return frame({ what: { case: 'done', value: reply.id } });
  if (reply.kind === 'redirect') return frame({ what: { case: 'redirect', value: reply.address } });
  if (reply.kind === 'refused') return frame({ what: { case: 'refused', value: reply } });
  return frame({ what: { case: reply.kind, value: reply.message } });
}

/** Decodes a reply. An error code of a later release becomes `BAD_ARGUMENTS`. */
export function decodeMemberReply(cursor: FrameCursor): MemberReply {
  const { what } = parse(cursor, peerV1.MemberReplySchema);
  if (what.case === undefined) throw cursor.fault('this release does not know the reply');
  if (what.case === 'done' && what.value > SERVER_ID_MAX) throw cursor.fault(`${what.value} is not a server id`);
  if (what.case === 'done') return { kind: 'done', id: what.value };
  if (what.case === 'redirect') return { kind: 'redirect', address: what.value };
  if (what.case !== 'refused') return { kind: what.case, message: what.value };
  const code = ERROR_CODE_NAMES.find((name) => name === what.value.code) ?? 'BAD_ARGUMENTS';
  return { kind: 'refused', code, message: what.value.message };
}

function encoder<D extends DescMessage>(kind: number, schema: D): (message: MessageInitShape<D>) => Buffer {
  return (message) => {
    const body = toBinary(schema, create(schema, message));
    return frameOf(kind, body.byteLength, (writer) => writer.bytes(body));
  };
}

function parse<D extends DescMessage>(cursor: FrameCursor, schema: D): MessageShape<D> {
  const body = cursor.bytes(cursor.remaining);
  try {
    return fromBinary(schema, body);
  } catch {
    throw cursor.fault('it is not valid protobuf');
  }
}
