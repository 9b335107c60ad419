import { create } from '@bufbuild/protobuf';
import {
  ChildSchema,
  CountResponseSchema,
  ExistsResponseSchema,
  GetQuotaResponseSchema,
  ListChildrenResponseSchema,
  QuotaSchema,
  ReadResultSchema,
  type Child,
  type CountResponse,
  type ExistsResponse,
  type GetQuotaResponse,
  type GetResponse,
  type ListChildrenResponse,
  type ReadResult,
  type ResponseHeader,
} from '@zkl/protocol';
import type { ChildAnswer, SingleReply } from '@zkl/wire';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { failureDetail } from '../../coordination/watch/failure-detail.ts';
import { statToProto } from '../../coordination/watch/stat-codec.ts';

/*
 * Converts the results of reads to ZnodeService's response messages. The results within a
 * multi-read have no header of their own, because the enclosing response carries one for all.
 */

export function getMessage(reply: SingleReply, header?: ResponseHeader): GetResponse | Failure {
  if (reply.kind !== 'node') return failureOf(reply);
  return { $typeName: 'zkl.v1.GetResponse', header, data: reply.data ?? undefined, stat: statToProto(reply.stat) };
}

export function existsMessage(reply: SingleReply, header?: ResponseHeader): ExistsResponse | Failure {
  if (reply.kind !== 'exists') return failureOf(reply);
  return create(ExistsResponseSchema, { header, stat: reply.stat && statToProto(reply.stat) });
}

export function childrenMessage(reply: SingleReply, header?: ResponseHeader): ListChildrenResponse | Failure {
  if (reply.kind !== 'children') return failureOf(reply);
  const children = reply.children.map(childMessage);
  return create(ListChildrenResponseSchema, { header, children, more: reply.more, stat: statToProto(reply.stat) });
}

export function countMessage(reply: SingleReply, header: ResponseHeader): CountResponse | Failure {
  if (reply.kind !== 'count') return failureOf(reply);
  return create(CountResponseSchema, { header, count: BigInt(reply.count) });
}

export function quotaMessage(reply: SingleReply, header: ResponseHeader): GetQuotaResponse | Failure {
  if (reply.kind !== 'quota') return failureOf(reply);
  const { quota, count, bytes } = reply;
  const message = create(GetQuotaResponseSchema, { header, count: BigInt(count), bytes: BigInt(bytes) });
  if (quota === undefined) return message;
  message.quota = create(QuotaSchema);
  for (const name of ['countSoft', 'countHard', 'bytesSoft', 'bytesHard'] as const) {
    const bound = quota[name];
    if (bound !== undefined) message.quota[name] = BigInt(bound);
  }
  return message;
}

/** Converts the result of one read within a multi-read. */
export function resultMessage(reply: SingleReply): ReadResult {
  return create(ReadResultSchema, { kind: resultKind(reply) });
}

function resultKind(reply: SingleReply): ReadResult['kind'] {
  switch (reply.kind) {
    case 'node':
      return { case: 'get', value: getMessage(reply) as GetResponse };
    case 'exists':
      return { case: 'exists', value: existsMessage(reply) as ExistsResponse };
    case 'children':
      return { case: 'listChildren', value: childrenMessage(reply) as ListChildrenResponse };
    default: {
      const { code, path } = failureOf(reply);
      return { case: 'failure', value: failureDetail(code, path) };
    }
  }
}

function failureOf(reply: SingleReply): Failure {
  // A reply of another kind than the query asked for would be a bug in the server.
  if (reply.kind !== 'refused') return rejected('SYSTEM_ERROR');
  return rejected(reply.code, { path: reply.path });
}

export function childMessage(child: ChildAnswer): Child {
  const message = create(ChildSchema, { name: child.name });
  if (child.stat !== undefined) message.stat = statToProto(child.stat);
  if (child.data !== undefined && child.data !== null) message.data = child.data;
  return message;
}
