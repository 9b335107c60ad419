import { Consistency, HistoryService, type GetHistoryResponse, type Version } from '@zkl/protocol/lean';
import type { GetOptions, HistoryOptions, ZnodeHistory, ZnodeVersion } from '../../base/api/znode-history.ts';
import type { GetResult } from '../../base/api/results.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import type { Caller } from '../../engine/caller.ts';
import type { Endpoint } from '../../engine/cluster/endpoint.ts';
import { MalformedReply, requireHeader } from '../../engine/cluster/unary-request.ts';
import { decodeText, ownBytes } from '../../engine/codec/znode-data.ts';
import { fromProtoStat } from '../../engine/codec/proto-stat.ts';
import { requirePath } from '../../base/options/path.ts';
import { badArguments, integerOption, zxid } from '../../base/options/validate.ts';
import { checkCallOptions } from '../../base/options/call-arguments.ts';
import { checkConsistency, READ_OPTION_NAMES } from '../../base/options/read-options.ts';
import { ignoreIfDown } from '../../transport/errors/ignore-if-down.ts';

const LIMIT_MAX = 10_000;
const LIMIT_DEFAULT = 100;
/** The maximum number of versions that a server returns per request. */
const PAGE_SIZE_MAX = 1_000;
/** The timeout for other servers, which may have a longer change history, in milliseconds. */
const OTHER_TIMEOUT_MS = 1_000;

/** The requested range of versions. */
interface Wanted {
  readonly until: bigint | undefined;
  readonly limit: number;
}

/** {@link Calls.history} */
export async function readHistory(caller: Caller, path: string, options: HistoryOptions): Promise<ZnodeHistory> {
  checkCallOptions('history', options, [...READ_OPTION_NAMES, 'until', 'limit']);
  const until = options.until === undefined ? undefined : zxid('until', options.until);
  const limit = integerOption('limit', options.limit, 1, LIMIT_MAX, LIMIT_DEFAULT);
  return readVersions(caller, path, { until, limit }, options, ({ more, versions }) => {
    const last = versions.at(-1);
    // The result is complete if it reaches back to the creation of the znode.
    return more || (last?.zxid !== undefined && last.zxid === last.stat?.czxid);
  });
}

/** {@link Calls.get} with `at`. */
export async function getZnodeAt(caller: Caller, path: string, options: GetOptions): Promise<GetResult> {
  checkCallOptions('get', options, [...READ_OPTION_NAMES, 'at']);
  const at = zxid('at', options.at);
  const wanted = { until: at, limit: 1 };
  const history = await readVersions(caller, path, wanted, options, (found) => isKnownAt(found, at));
  const { zxid: applied, serverId, leaderId, rememberedAfter } = history;
  if (at > applied)
    throw badArguments(`The option at (${hex(at)}) is later than the newest write (${hex(applied)})`, undefined, path);
  if (!isKnownAt(history, at)) {
    throw makeError({
      code: 'HISTORY_GONE',
      message: `The change history no longer contains the state of ${path} at zxid ${hex(at)}`,
      outcome: 'rejected',
      path,
      hint: `It contains every change after ${hex(rememberedAfter)}`,
    });
  }
  const [version] = history.versions;
  if (version?.stat === undefined) {
    const message = `There was no znode ${path} at zxid ${hex(at)}`;
    throw makeError({ code: 'NO_NODE', message, outcome: 'rejected', path, hint: 'Check its change history' });
  }
  const { data, stat } = version;
  return { data, text: () => decodeText(data), stat, zxid: applied, serverId, leaderId };
}

/** Whether the result is known to show the znode's state at the zxid `at`. */
function isKnownAt({ versions, rememberedAfter }: ZnodeHistory, at: bigint): boolean {
  return versions[0]?.zxid !== undefined || at >= rememberedAfter;
}

/**
 * Reads versions from the usual server. If its change history is too short, it also asks the other
 * servers, because each one's history reaches back only to its own last start.
 */
async function readVersions(
  caller: Caller,
  path: string,
  wanted: Wanted,
  options: HistoryOptions | GetOptions,
  isEnough: (history: ZnodeHistory) => boolean,
): Promise<ZnodeHistory> {
  requirePath(path);
  checkConsistency(options);
  const { clusterAccess } = caller;
  const atLeast = zxid('atLeast', options.atLeast);
  const isLocal = options.consistency === 'local';
  const { route } = clusterAccess;
  const call = { signal: options.signal, timeoutMs: options.timeoutMs };
  const first = await allPages(wanted, (page) =>
    clusterAccess.read({ ...questionOf(caller, path, page, isLocal, atLeast), route }, call),
  );
  if (isEnough(first) || route.kind === 'server') return first;
  const soon = { ...call, timeoutMs: Math.min(options.timeoutMs ?? OTHER_TIMEOUT_MS, OTHER_TIMEOUT_MS) };
  if (clusterAccess.options.discover) await clusterAccess.learnMembers(soon).catch(ignoreIfDown);
  const others = clusterAccess.router.endpoints.filter(
    ({ serverId }) => serverId !== undefined && serverId !== first.serverId,
  );
  const ask = (endpoint: Endpoint): Promise<ZnodeHistory | undefined> =>
    allPages(wanted, (page) =>
      clusterAccess.ask(endpoint, questionOf(caller, path, page, true, first.zxid), soon),
    ).catch(ignoreIfDown);
  const told = await Promise.all(others.map(ask));
  return told.reduce<ZnodeHistory>(
    (best, other) => (other !== undefined && reachesFurther(other, best) ? other : best),
    first,
  );
}

/** A server may have versions of a persistent znode from before its `rememberedAfter`. */
function reachesFurther(one: ZnodeHistory, other: ZnodeHistory): boolean {
  const startOf = ({ versions, rememberedAfter }: ZnodeHistory): bigint =>
    versions.reduce((start, { zxid: at = start }) => (at < start ? at : start), rememberedAfter);
  const lead = startOf(other) - startOf(one) || one.versions.length - other.versions.length;
  return (lead || other.rememberedAfter - one.rememberedAfter) > 0;
}

/**
 * Fetches pages until the limit is reached. A server shortens a page that would not fit into a
 * message.
 */
async function allPages(wanted: Wanted, ask: (page: Wanted) => Promise<ZnodeHistory>): Promise<ZnodeHistory> {
  const first = await ask(wanted);
  const versions = [...first.versions];
  let { more } = first;
  let last = versions.at(-1);
  while (more && versions.length < wanted.limit && last?.zxid) {
    const page = await ask({ until: last.zxid - 1n, limit: wanted.limit - versions.length });
    // The older versions were evicted meanwhile, or a server with a shorter history responded.
    if (page.versions.length === 0) break;
    versions.push(...page.versions);
    ({ more } = page);
    last = versions.at(-1);
  }
  return { ...first, versions, more };
}

function questionOf(caller: Caller, path: string, { until, limit }: Wanted, isLocal: boolean, atLeast: bigint) {
  const { clusterUuids } = caller.clusterAccess;
  return {
    method: HistoryService.method.getHistory,
    path,
    isNew: true,
    request: () => ({
      path: caller.rooted(path),
      pageSize: Math.min(limit, PAGE_SIZE_MAX),
      ...(until !== undefined && { untilZxid: until }),
      read: {
        consistency: isLocal ? Consistency.LOCAL : Consistency.LINEARIZABLE,
        atLeastZxid: atLeast,
        history: clusterUuids.id,
      },
    }),
    result: toHistory,
  };
}

function toHistory({ header, versions, more, rememberedAfterZxid }: GetHistoryResponse): ZnodeHistory {
  const { zxid: applied, serverId, leaderId } = requireHeader(header);
  const zxids = versions.map((version) => version.zxid);
  if (zxids.some((each, index) => index > 0 && each >= zxids[index - 1]!))
    throw new MalformedReply('The versions in the reply are out of order');
  return {
    ...{ zxid: applied, serverId, leaderId, more, rememberedAfter: rememberedAfterZxid },
    versions: versions.map(toVersion),
  };
}

function toVersion({ zxid: at, deleted, stat, data: bytes, caller }: Version): ZnodeVersion {
  const data = ownBytes(bytes);
  return {
    zxid: at === 0n ? undefined : at,
    stat: deleted ? undefined : fromProtoStat(stat),
    caller: caller === '' ? undefined : caller,
    data,
    text: () => decodeText(data),
  };
}

function hex(value: bigint): string {
  return `0x${value.toString(16)}`;
}
