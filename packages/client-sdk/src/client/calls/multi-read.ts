import { type Reply, type SingleQuery, type SingleReply } from '@zkl/wire';
import { expectKind, toChildrenPage, toExistsResult, toGetResult } from '../../engine/codec/results.ts';
import { toBigint } from '../../base/zxid.ts';
import { MalformedReply } from '../../engine/cluster/unary-request.ts';
import { refusalText } from '../../transport/errors/refusal-text.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import { requirePath } from '../../base/options/path.ts';
import { badArguments, describeValue } from '../../base/options/validate.ts';
import type { Origin } from '../../engine/shared/pipeline-operation.ts';
import { checkCallOptions } from '../../base/options/call-arguments.ts';
import type { Caller } from '../../engine/caller.ts';
import type { ReadCallOptions } from '../../base/api/call-options.ts';
import { READ_OPTION_NAMES } from '../../base/options/read-options.ts';
import type { MultiReadAnswer, MultiReadItem, MultiReadResult } from '../../base/api/multi-read.ts';
import { childrenQuery } from './znode-arguments.ts';

/** The maximum number of reads in one multi-read. */
const READS_MAX = 128;

/** {@link Calls.multiRead} */
export function multiRead<const R extends readonly MultiReadItem[]>(
  caller: Caller,
  reads: R,
  options: ReadCallOptions,
): Promise<MultiReadResult<R>> {
  checkCallOptions('multiRead', options, READ_OPTION_NAMES);
  if (!Array.isArray(reads))
    throw badArguments(`Invalid reads for multiRead: ${describeValue(reads)}`, 'Pass an array');
  if (reads.length > READS_MAX) {
    throw badArguments(`multiRead was given ${reads.length} reads`, `Pass at most ${READS_MAX} at a time`);
  }
  const queries = reads.map((read: MultiReadItem) => toQuery(read));
  return caller.read(
    { kind: 'multi', reads: queries.map((query) => ({ ...query, path: caller.rooted(query.path) })) },
    undefined,
    (reply, origin) => toResult<R>(caller, reply, origin, queries),
    options,
  );
}

function toQuery(read: MultiReadItem): SingleQuery {
  if ('get' in read) return { kind: 'get', path: requirePath(read.get) };
  if ('exists' in read) return { kind: 'exists', path: requirePath(read.exists) };
  if ('children' in read) return childrenQuery(read.children, read);
  throw badArguments('Each read of multiRead needs one of the keys get, exists or children');
}

function toResult<R extends readonly MultiReadItem[]>(
  caller: Caller,
  reply: Reply,
  origin: Origin,
  queries: readonly SingleQuery[],
): MultiReadResult<R> {
  const { answers, zxid } = expectKind(reply, 'multi');
  if (answers.length !== queries.length) throw new MalformedReply('The reply does not have one result per read');
  const told = answers.map((answer, index) => toAnswer(caller, answer, origin, queries[index]!));
  return { answers: told as unknown as MultiReadResult<R>['answers'], zxid: toBigint(zxid), ...origin };
}

function toAnswer(
  caller: Caller,
  answer: SingleReply,
  origin: Origin,
  query: SingleQuery,
): MultiReadAnswer<MultiReadItem> {
  if (answer.kind === 'refused') {
    const { code, path, retryable } = answer;
    const about = path === undefined ? query.path : caller.unrooted(path);
    const text = refusalText(code, about, { told: '', address: `server ${origin.serverId}` });
    return { kind: 'failed', error: makeError({ code, ...text, outcome: 'rejected', retryable, path: about }) };
  }
  if (query.kind === 'get') return { kind: 'node', node: toGetResult(answer, origin) };
  if (query.kind === 'exists') return { kind: 'exists', stat: toExistsResult(answer) };
  if (query.kind === 'children') return { kind: 'children', page: toChildrenPage(answer, origin, query) };
  throw new MalformedReply('A result in the reply does not match the kind of its read');
}
