import type { Zxid } from '@zkl/consensus';
import { PAGE_BYTES_DEFAULT, type ReadError, type ReadSteps, type ZnodeStateMachine } from '@zkl/state-machine';
import {
  encodeAnswer,
  encodeMultiReply,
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
import { QUERY_NEEDS } from '../../security/auth/required-rights.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { shownPath } from '../../base/errors/request-failure.ts';

/** Maximum number of reads in one multi-read request. */
export const MULTI_READS_MAX = 1_024;
/** Approximate size limit of a multi-read response. Reads beyond it fail with MESSAGE_TOO_LARGE. */
const MULTI_READ_BYTES_MAX = 4 * PAGE_BYTES_DEFAULT;
/**
 * Each znode that a `count` query visits is charged as this many response bytes. The size limit of
 * a multi-read then also limits how long it blocks the event loop.
 */
const WALKED_NODE_BYTES = 4;
/** One step of a multi-read ends once it has read this much. */
const STEP_BYTES = 128 * 1024;

/** One read of the znode tree. `query` is a wire constant such as `QUERY_GET`. */
export interface SingleQuery {
  readonly query: number;
  readonly path: string;
  /** Maximum number of children to list, or 0 for the default. Used only by `QUERY_CHILDREN`. */
  readonly pageSize: number;
  readonly startAfter: string;
  /** The bits `WITH_STAT` and `WITH_DATA`, which select the fields returned for each child. */
  readonly flags: number;
}

/**
 * A single read or, with `QUERY_MULTI`, a cursor over several: `nextQuery` moves to the next one.
 */
export interface Queries extends SingleQuery {
  readonly queriesLeft: number;
  nextQuery(): boolean;
}

/**
 * Executes a read against this server's current state. Every client protocol calls this, and
 * converts the reply to its own format. A read that may be slow is returned as steps, and the
 * reply of a multi-read is already encoded.
 */
export function answerQuery(
  state: ZnodeStateMachine,
  reader: Queries,
  leaderId: number,
  permit: Permit | undefined,
): Reply | ReadSteps<Reply | Uint8Array> {
  const zxid = state.appliedZxid;
  if (reader.query === QUERY_COUNT) return answerCount(state, reader.path, leaderId, permit);
  if (reader.query !== QUERY_MULTI && reader.query !== QUERY_REGISTER)
    return answerOne(state, reader, zxid, leaderId, permit);
  const failure = permit?.check(QUERY_NEEDS.get(reader.query));
  if (failure !== undefined) return refusedReply(failure.code, zxid, leaderId, failure.path);
  if (reader.query === QUERY_REGISTER) return { kind: 'register', zxid, ...state.register() };
  if (reader.queriesLeft > MULTI_READS_MAX) return refusedReply('BAD_ARGUMENTS', zxid, leaderId);
  const queries: SingleQuery[] = [];
  while (reader.nextQuery()) {
    const { query, path, pageSize, startAfter, flags } = reader;
    queries.push({ query, path, pageSize, startAfter, flags });
  }
  return answerEach(state, queries, leaderId, permit, { part: encodeAnswer, join: encodeMultiReply });
}

/** Checks the client's grant, and counts the descendants of a znode. */
export function* answerCount(
  state: ZnodeStateMachine,
  path: string,
  leaderId: number,
  permit: Permit | undefined,
): ReadSteps<SingleReply> {
  const failure = permit?.check(QUERY_NEEDS.get(QUERY_COUNT), path);
  if (failure !== undefined) return refusedReply(failure.code, state.appliedZxid, leaderId, failure.path);
  const answer = yield* state.countInSteps(path);
  const zxid = state.appliedZxid;
  return answer.kind === 'error' ? errorReply(answer, zxid, leaderId) : { ...answer, zxid };
}

/**
 * Executes the reads of a multi-read. Those that a write affects between two steps are repeated, so
 * all results are of the last step's zxid. Once the response has reached its size limit, the
 * remaining reads fail with MESSAGE_TOO_LARGE. `encode.part` runs in the step that reads a result.
 */
export function* answerEach<Part, Whole>(
  state: ZnodeStateMachine,
  queries: readonly SingleQuery[],
  leaderId: number,
  permit: Permit | undefined,
  encode: { part(answer: SingleReply): Part; join(zxid: Zxid, parts: Part[]): Whole },
): ReadSteps<Whole> {
  const known: ({ readonly answer: Part; readonly bytes: number } | undefined)[] = [];
  const read = (query: SingleQuery): { answer: Part; bytes: number } => {
    const walkedBefore = state.nodesWalked;
    const answer = answerOne(state, query, state.appliedZxid, leaderId, permit);
    return {
      answer: encode.part(answer),
      bytes: weigh(answer) + WALKED_NODE_BYTES * (state.nodesWalked - walkedBefore),
    };
  };
  let tooLarge: Part | undefined;
  // Each step goes through all reads, and pauses only after it has made progress beyond the last.
  for (let reached = 0; ;) {
    const answers: Part[] = [];
    let [total, progress] = [0, 0];
    for (const [at, query] of queries.entries()) {
      if (progress >= STEP_BYTES) break;
      const part = total > MULTI_READ_BYTES_MAX ? undefined : (known[at] ??= read(query));
      answers.push(
        part?.answer ?? (tooLarge ??= encode.part(refusedReply('MESSAGE_TOO_LARGE', state.appliedZxid, leaderId))),
      );
      total += part?.bytes ?? 0;
      if (at >= reached) progress += part?.bytes ?? 0;
    }
    if (answers.length === queries.length) return encode.join(state.appliedZxid, answers);
    reached = answers.length;
    const changes = state.followChanges();
    yield;
    const distances = changes.distances();
    for (const [at, query] of queries.entries()) {
      if (distances === undefined || (distances.get(query.path) ?? Infinity) < reachOf(query)) known[at] = undefined;
    }
  }
}

/** The result of a read depends on this many levels of the tree. A stat counts the children. */
function reachOf({ query, flags }: SingleQuery): number {
  if (query === QUERY_CHILDREN) return flags === 0 ? 2 : 3;
  return query === QUERY_GET || query === QUERY_EXISTS ? 2 : Infinity;
}

function errorReply({ code, path }: ReadError, zxid: Zxid, leaderId: number): RefusedReply {
  return refusedReply(code, zxid, leaderId, code === 'BAD_ARGUMENTS' ? shownPath(path) : path);
}

/**
 * Checks the client's grant for a single read, and executes the read.
 *
 * @param asView - The caller is done with a znode's data before the state changes.
 */
export function answerOne(
  state: ZnodeStateMachine,
  reader: SingleQuery,
  zxid: Zxid,
  leaderId: number,
  permit: Permit | undefined,
  asView = false,
): SingleReply {
  const { path } = reader;
  const failure = permit?.check(QUERY_NEEDS.get(reader.query), path);
  if (failure !== undefined) return refusedReply(failure.code, zxid, leaderId, failure.path);
  const refuse = (error: ReadError): RefusedReply => errorReply(error, zxid, leaderId);
  switch (reader.query) {
    case QUERY_GET: {
      const answer = state.get(path, asView);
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

/**
 * Builds the error reply for an operation. If `write.mayBeApplied` is set, the outcome is reported
 * as unknown, and a retry is safe only if the write has a write id.
 */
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

/** The approximate size of a reply in bytes. */
export function weigh(answer: SingleReply): number {
  if (answer.kind === 'node') return 128 + (answer.data?.byteLength ?? 0);
  if (answer.kind !== 'children') return 128;
  return answer.children.reduce(
    (sum, { name, stat, data }) => sum + 16 + name.length + (stat === undefined ? 0 : 96) + (data?.byteLength ?? 0),
    128,
  );
}
