import type { ServiceImpl } from '@connectrpc/connect';
import type { ListChildrenRequest, ReadOperation, ResponseHeader, ZnodeService } from '@zkl/protocol';
import { PAGE_CHILDREN_MAX } from '@zkl/state-machine';
import {
  QUERY_CHILDREN,
  QUERY_EXISTS,
  QUERY_GET,
  QUERY_QUOTA,
  WITH_DATA,
  WITH_STAT,
  type SingleReply,
} from '@zkl/wire';
import type { Permit } from '../../security/auth/permit.ts';
import {
  answerCount,
  answerEach,
  answerOne,
  MULTI_READS_MAX,
  weigh,
  type SingleQuery,
} from '../../coordination/request/answer-query.ts';
import { badArguments, rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { childrenMessage, countMessage, existsMessage, getMessage, quotaMessage } from './read-responses.ts';
import { encodeMultiRead, encodePage, STEP_CHILDREN } from './encode-in-steps.ts';
import { pathFailure } from './request-checks.ts';

/**
 * A response is encoded after its read has ended, so the time for that is estimated from its size.
 * Small responses cost no more than their request did.
 */
const ENCODED_BYTES_PER_MS = 16 * 1024;

type Reads = 'get' | 'exists' | 'listChildren' | 'multiRead' | 'count' | 'getQuota';

/**
 * Implements ZnodeService's reads: converts each request to a query, and its result to a response.
 */
export function znodeReads(unary: UnaryRequests): Pick<ServiceImpl<typeof ZnodeService>, Reads> {
  const { state, slices } = unary;
  const charged = (reply: SingleReply): SingleReply => {
    slices.charge(Math.floor(weigh(reply) / ENCODED_BYTES_PER_MS));
    return reply;
  };
  const answer =
    <T>(query: SingleQuery, toMessage: (reply: SingleReply, header: ResponseHeader) => T | Failure) =>
    (header: ResponseHeader, permit: Permit | undefined): T | Failure =>
      toMessage(charged(answerOne(state, query, state.appliedZxid, unary.leaderId, permit)), header);
  return {
    get: ({ path, read }, context) =>
      unary.read(context, read, answer(queryOf(QUERY_GET, path), getMessage), pathFailure(path, false)),
    exists: ({ path, read }, context) =>
      unary.read(context, read, answer(queryOf(QUERY_EXISTS, path), existsMessage), pathFailure(path, false)),
    listChildren: (request, context) => {
      const query = pageQuery(request);
      return unary.read(
        context,
        request.read,
        (header, permit) => {
          const reply = answerOne(state, query, state.appliedZxid, unary.leaderId, permit);
          const isLarge = reply.kind === 'children' && reply.children.length > STEP_CHILDREN;
          return isLarge ? encodePage(context, reply, header) : childrenMessage(charged(reply), header);
        },
        pageFailure(request),
        memoryOf([query]),
      );
    },
    count: ({ path, read }, context) =>
      unary.read(
        context,
        read,
        function* (_header, permit) {
          const reply = yield* answerCount(state, path, unary.leaderId, permit);
          return countMessage(reply, unary.header(reply.zxid));
        },
        pathFailure(path, false),
      ),
    getQuota: ({ path, read }, context) =>
      unary.read(context, read, answer(queryOf(QUERY_QUOTA, path), quotaMessage), pathFailure(path, false)),
    multiRead: ({ reads, read }, context) => {
      const isValid = reads.length <= MULTI_READS_MAX;
      const queries = isValid ? reads.map(singleQuery) : [];
      return unary.read(
        context,
        read,
        function* (_header, permit) {
          return yield* yield* answerEach(state, queries, unary.leaderId, permit, {
            part: (reply) => reply,
            join: (zxid, replies) => encodeMultiRead(context, replies, unary.header(zxid)),
          });
        },
        isValid ? undefined : badArguments(`A multi-read may have at most ${MULTI_READS_MAX} reads.`),
        memoryOf(queries),
      );
    },
  };
}

/** Estimates the heap that decoded reads take. A character may take two bytes. */
function memoryOf(queries: readonly SingleQuery[]): number {
  return queries.reduce((sum, { path, startAfter }) => sum + 512 + 2 * (path.length + startAfter.length), 0);
}

function queryOf(query: number, path: string): SingleQuery {
  return { query, path, pageSize: 0, startAfter: '', flags: 0 };
}

function pageQuery({ path, pageSize, startAfter, withStat, withData }: ListChildrenRequest): SingleQuery {
  const flags = (withStat ? WITH_STAT : 0) | (withData ? WITH_DATA : 0);
  return { query: QUERY_CHILDREN, path, pageSize, startAfter, flags };
}

/**
 * Converts one read of a multi-read. A read of unknown kind becomes a get of the empty path, which
 * fails as an invalid path.
 */
function singleQuery({ kind }: ReadOperation): SingleQuery {
  if (kind.case === 'listChildren') return pageQuery(kind.value);
  if (kind.case === 'exists') return queryOf(QUERY_EXISTS, kind.value.path);
  return queryOf(QUERY_GET, kind.case === 'get' ? kind.value.path : '');
}

function pageFailure({ path, pageSize }: ListChildrenRequest): Failure | undefined {
  if (pageSize <= PAGE_CHILDREN_MAX) return pathFailure(path, false);
  return rejected('BAD_ARGUMENTS', { path, message: `page_size must be in 0 .. ${PAGE_CHILDREN_MAX}.` });
}
