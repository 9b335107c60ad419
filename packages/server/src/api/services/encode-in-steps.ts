/**
 * A transport encodes a response without yielding, and takes ten times as long as the read did. So
 * large responses are encoded here, in steps. Only JSON within gRPC or gRPC-Web is not.
 */
import { create, toBinary, toJsonString } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import type { HandlerContext } from '@connectrpc/connect';
import * as p from '@zkl/protocol';
import type { ReadSteps } from '@zkl/state-machine';
import type { ChildrenReply, SingleReply } from '@zkl/wire';
import { headerOf, JSON_RESPONSE, RpcCall } from '../rpc/call-context-values.ts';
import { childMessage, childrenMessage, resultMessage } from './read-responses.ts';

export const STEP_CHILDREN = 128;
const PAGE = p.ListChildrenResponseSchema;

export function* encodePage(
  context: HandlerContext,
  reply: ChildrenReply,
  header: p.ResponseHeader,
): ReadSteps<p.ListChildrenResponse> {
  const json = jsonResponseOf(context);
  if (json === undefined) return yield* binaryPage(context, reply, header);
  const toText = (page: SingleReply): string =>
    toJsonString(PAGE, childrenMessage(page, header) as p.ListChildrenResponse);
  json.body = Buffer.concat(yield* jsonPieces(reply, toText));
  return create(PAGE, { header });
}

export function* encodeMultiRead(
  context: HandlerContext,
  replies: readonly SingleReply[],
  header: p.ResponseHeader,
): ReadSteps<p.MultiReadResponse> {
  const response = create(p.MultiReadResponseSchema, { header });
  const json = jsonResponseOf(context);
  const pieces: Buffer[] = [];
  for (const reply of replies) {
    if (json !== undefined) {
      const start = pieces.length > 0 ? ',' : `{"header":${toJsonString(p.ResponseHeaderSchema, header)},"results":[`;
      pieces.push(...(yield* jsonPieces(reply, (one) => start + toJsonString(p.ReadResultSchema, resultMessage(one)))));
    } else if (reply.kind === 'children') {
      const value = yield* binaryPage(context, reply);
      response.results.push(create(p.ReadResultSchema, { kind: { case: 'listChildren', value } }));
    } else response.results.push(resultMessage(reply));
    yield;
  }
  if (json !== undefined && pieces.length > 0) json.body = Buffer.concat([...pieces, Buffer.from(']}')]);
  return response;
}

function jsonResponseOf(context: HandlerContext): { body?: Uint8Array } | undefined {
  return context instanceof RpcCall ? undefined : context.values.get(JSON_RESPONSE);
}

/** Returns one result per step, for a page that has nothing but the next few children. */
function* mapChildren<T>({ children }: ChildrenReply, encode: (few: p.ListChildrenResponse) => T): ReadSteps<T[]> {
  const results: T[] = [];
  for (let at = 0; at < children.length; at += STEP_CHILDREN) {
    results.push(encode(create(PAGE, { children: children.slice(at, at + STEP_CHILDREN).map(childMessage) })));
    yield;
  }
  return results;
}

function* jsonPieces(reply: SingleReply, toText: (reply: SingleReply) => string): ReadSteps<Buffer[]> {
  if (reply.kind !== 'children' || reply.children.length <= STEP_CHILDREN) return [Buffer.from(toText(reply))];
  // No name has a slash, so this child marks the place of the real ones.
  const [before, after] = toText({ ...reply, children: [{ name: '/', stat: undefined, data: undefined }] }).split(
    '{"name":"/"}',
  );
  const [first, ...rest] = yield* mapChildren(reply, (few) =>
    Buffer.from(`,${toJsonString(PAGE, few).slice('{"children":['.length, -']}'.length)}`),
  );
  return [Buffer.from(before!), first!.subarray(1), ...rest, Buffer.from(after!)];
}

function* binaryPage(
  context: HandlerContext,
  reply: ChildrenReply,
  header?: p.ResponseHeader,
): ReadSteps<p.ListChildrenResponse> {
  if (/json/i.test(headerOf(context, 'content-type'))) return childrenMessage(reply, header) as p.ListChildrenResponse;
  // An unknown field is written as its tag, which here takes one byte, followed by `data` as it is.
  const field = { no: PAGE.field.children.number, wireType: WireType.LengthDelimited };
  const $unknown = yield* mapChildren(reply, (few) => ({ ...field, data: toBinary(PAGE, few).subarray(1) }));
  return { ...(childrenMessage({ ...reply, children: [] }, header) as p.ListChildrenResponse), $unknown };
}
