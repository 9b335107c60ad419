import type { Zxid } from '@zkl/consensus';
import { PAGE_BYTES_DEFAULT, type ReadError, type ZnodeStateMachine } from '@zkl/state-machine';
import {
  ERROR_CODES,
  QUERY_CHILDREN,
  QUERY_COUNT,
  QUERY_EXISTS,
  QUERY_GET,
  QUERY_MULTI,
  QUERY_QUOTA,
  QUERY_REGISTER,
  WITH_DATA,
  WITH_STAT,
  type ErrorCode,
  type RefusedReply,
  type Reply,
  type SingleReply,
} from '@zkl/wire';
import { QUERY_NEEDS } from '../../security/auth/needs.js';
import type { Permit } from '../../security/auth/permit.js';
import { shownPath } from '../../base/failure.js';

/** Reads in one multi-read, at most. */
export const MULTI_READS_MAX = 1_024;
/** What a multi-read gives in all, about: the rest of its reads is refused (MESSAGE_TOO_LARGE). */
const MULTI_READ_BYTES_MAX = 4 * PAGE_BYTES_DEFAULT;
/**
 * A node that was gone over to count it keeps others waiting for as long as so many bytes of an
 * answer.
 */
const WALKED_NODE_BYTES = 4;

/** One question about the tree, in the numbers of the wire: QUERY_GET and the like. */
export interface SingleQuery {
  readonly query: number;
  readonly path: string;
  /** Of children, as all below. 0: as many as usual. */
  readonly pageSize: number;
  readonly startAfter: string;
  /** WITH_STAT and WITH_DATA. */
  readonly flags: number;
}

/** A question, or with QUERY_MULTI several: `nextQuery` goes to each of them. */
export interface Queries extends SingleQuery {
  readonly queriesLeft: number;
  nextQuery(): boolean;
}

/**
 * Answers a read from the state as it is now. Every protocol asks here, and translates the reply
 * into its own words.
 */
export function answerQuery(
  state: ZnodeStateMachine,
  reader: Queries,
  leaderId: number,
  permit: Permit | undefined,
): Reply {
  const zxid = state.appliedZxid;
  if (reader.query !== QUERY_MULTI && reader.query !== QUERY_REGISTER)
    return answerOne(state, reader, zxid, leaderId, permit);
  const failure = permit?.check(QUERY_NEEDS.get(reader.query));
  if (failure !== undefined) return refusedReply(failure.code, zxid, leaderId, failure.path);
  if (reader.query === QUERY_REGISTER) return { kind: 'register', zxid, ...state.register() };
  if (reader.queriesLeft > MULTI_READS_MAX) return refusedReply('BAD_ARGUMENTS', zxid, leaderId);
  return { kind: 'multi', zxid, answers: answerEach(state, eachOf(reader), leaderId, permit) };
}

/**
 * Answers the questions of a multi-read, all of one state, until they are too much for one message.
 */
export function answerEach(
  state: ZnodeStateMachine,
  queries: Iterable<SingleQuery>,
  leaderId: number,
  permit: Permit | undefined,
): SingleReply[] {
  const zxid = state.appliedZxid;
  const walkedBefore = state.nodesWalked;
  const answers: SingleReply[] = [];
  let bytes = 0;
  for (const query of queries) {
    const isTooMuch = bytes + WALKED_NODE_BYTES * (state.nodesWalked - walkedBefore) > MULTI_READ_BYTES_MAX;
    const answer = isTooMuch
      ? refusedReply('MESSAGE_TOO_LARGE', zxid, leaderId)
      : answerOne(state, query, zxid, leaderId, permit);
    bytes += weigh(answer);
    answers.push(answer);
  }
  return answers;
}

function* eachOf(reader: Queries): Generator<SingleQuery, void, undefined> {
  while (reader.nextQuery()) yield reader;
}

/** Answers one question, which is no multi-read. */
export function answerOne(
  state: ZnodeStateMachine,
  reader: SingleQuery,
  zxid: Zxid,
  leaderId: number,
  permit: Permit | undefined,
): SingleReply {
  const { path } = reader;
  const failure = permit?.check(QUERY_NEEDS.get(reader.query), path);
  if (failure !== undefined) return refusedReply(failure.code, zxid, leaderId, failure.path);
  const refuse = (error: ReadError): RefusedReply => {
    const { code, path: at } = error;
    return refusedReply(code, zxid, leaderId, code === 'BAD_ARGUMENTS' ? shownPath(at) : at);
  };
  switch (reader.query) {
    case QUERY_GET: {
      const answer = state.get(path);
      return answer.kind === 'error' ? refuse(answer) : { ...answer, zxid };
    }
    case QUERY_EXISTS: {
      const answer = state.exists(path);
      return answer.kind === 'error' ? refuse(answer) : { ...answer, zxid };
    }
    case QUERY_CHILDREN: {
      const { pageSize, startAfter, flags } = reader;
      const answer = state.children(path, {
        startAfter,
        ...(pageSize === 0 ? {} : { limit: pageSize }),
        withStat: (flags & WITH_STAT) !== 0,
        withData: (flags & WITH_DATA) !== 0,
      });
      return answer.kind === 'error' ? refuse(answer) : { ...answer, zxid };
    }
    case QUERY_COUNT: {
      const answer = state.count(path);
      return answer.kind === 'error' ? refuse(answer) : { ...answer, zxid };
    }
    case QUERY_QUOTA: {
      const answer = state.quota(path);
      return answer.kind === 'error' ? refuse(answer) : { ...answer, zxid };
    }
    default:
      return refusedReply('UNIMPLEMENTED', zxid, leaderId, path);
  }
}

/** Why an operation has no answer. `mayBeApplied`: of a write, that it may have been applied all the same. */
export function refusedReply(
  code: ErrorCode,
  zxid: Zxid,
  leaderId: number,
  path?: string,
  write?: { readonly mayBeApplied: boolean; readonly hasWriteId: boolean },
): RefusedReply {
  const mayBeApplied = write?.mayBeApplied === true;
  return {
    kind: 'refused',
    zxid,
    code,
    outcome: mayBeApplied ? 'unknown' : 'rejected',
    retryable: mayBeApplied ? write.hasWriteId : ERROR_CODES[code].retryable,
    path,
    leaderId,
  };
}

function weigh(answer: SingleReply): number {
  if (answer.kind === 'node') return 128 + (answer.data?.byteLength ?? 0);
  if (answer.kind !== 'children') return 128;
  return answer.children.reduce(
    (sum, { name, stat, data }) => sum + 16 + name.length + (stat === undefined ? 0 : 96) + (data?.byteLength ?? 0),
    128,
  );
}
