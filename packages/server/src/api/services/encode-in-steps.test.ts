import { create, fromBinary, toBinary, toJsonString, type DescMessage, type MessageShape } from '@bufbuild/protobuf';
import { createContextValues, type HandlerContext } from '@connectrpc/connect';
import {
  ListChildrenResponseSchema,
  MultiReadResponseSchema,
  ResponseHeaderSchema,
  type ListChildrenResponse,
} from '@zkl/protocol';
import type { ReadSteps } from '@zkl/state-machine';
import {
  appendEncodedResult,
  appendReply,
  ByteWriter,
  encodeAnswer,
  encodeMultiReply,
  QUERY_CHILDREN,
  QUERY_EXISTS,
  QUERY_GET,
  WITH_DATA,
  WITH_STAT,
  type ChildrenReply,
} from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { answerOne } from '../../coordination/request/answer-query.ts';
import { TestTree } from '../../testing/test-tree.ts';
import { JSON_RESPONSE } from '../rpc/call-context-values.ts';
import { encodeMultiRead, encodePage } from './encode-in-steps.ts';
import { childrenMessage, resultMessage } from './read-responses.ts';

const tree = new TestTree();
const paths = ['/a', ...Array.from({ length: 1_001 }, (_, n) => `/a/"é${n}`)];
tree.apply(...paths.map((path) => ({ kind: 'create', path, data: Buffer.from(path), mode: 'persistent' }) as const));
const read = (query: number, path: string, flags = 0) =>
  answerOne(tree.state, { query, path, flags, pageSize: 0, startAfter: '' }, tree.zxid, 1, undefined);
const page = read(QUERY_CHILDREN, '/a', WITH_STAT | WITH_DATA) as ChildrenReply;
const replies = [
  ...[page, read(QUERY_GET, '/a'), read(QUERY_GET, '/{"name":"/"}'), read(QUERY_EXISTS, '/none')],
  ...['/', '/a', paths[1]!].map((path) => read(QUERY_CHILDREN, path)),
];
const header = create(ResponseHeaderSchema, { zxid: 7n, serverId: 1 });

describe.each(['application/json', 'application/grpc', 'application/grpc+json'])('a response in %s', (type) => {
  /** Expects the same response as if it were encoded at once. Returns the number of steps. */
  function check<Schema extends DescMessage>(
    schema: Schema,
    expected: MessageShape<Schema>,
    encode: (context: HandlerContext) => ReadSteps<MessageShape<Schema>>,
  ): number {
    const json: { body?: Uint8Array } = {};
    const values = createContextValues().set(JSON_RESPONSE, type === 'application/json' ? json : undefined);
    const steps = encode({ values, requestHeader: new Headers({ 'content-type': type }) } as HandlerContext);
    for (let count = 0; ; count++) {
      const step = steps.next();
      if (step.done !== true) continue;
      const sent = type.endsWith('json') ? step.value : fromBinary(schema, toBinary(schema, step.value));
      expect(json.body?.toString() ?? toJsonString(schema, sent)).toBe(toJsonString(schema, expected));
      return count;
    }
  }

  it('has a large page, which takes several steps', { tags: 'slow' }, () => {
    const expected = childrenMessage(page, header) as ListChildrenResponse;
    const steps = check(ListChildrenResponseSchema, expected, (context) => encodePage(context, page, header));
    expect(steps).toBe(type.endsWith('+json') ? 0 : 8);
  });

  it.each([0, 1, replies.length])('has the %d results of a multi-read', (count) => {
    const some = replies.slice(0, count);
    const expected = create(MultiReadResponseSchema, { header, results: some.map(resultMessage) });
    const steps = check(MultiReadResponseSchema, expected, (context) => encodeMultiRead(context, some, header));
    expect(steps).toBeGreaterThanOrEqual(count);
  });
});

it("a stream's multi-read has the same bytes if its results are encoded one by one", () => {
  const [atOnce, inSteps] = [new ByteWriter(), new ByteWriter()];
  appendReply({ kind: 'multi', zxid: tree.zxid, answers: replies }, atOnce);
  appendEncodedResult(encodeMultiReply(tree.zxid, replies.map(encodeAnswer)), inSteps);
  expect(Buffer.compare(inSteps.content(), atOnce.content())).toBe(0);
});
