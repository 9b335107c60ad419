/**
 * Converts decoded replies into the public result types. A reply that does not match its request
 * throws `MalformedReply`, so a broken server cannot hand malformed results to the application.
 */

import type { ChildrenQuery, ChildrenReply, OperationResult, Reply, Stat as WireStat, Zxid } from '@zkl/wire';
import { MalformedReply } from '../cluster/unary-request.ts';
import type {
  Child,
  ChildrenPage,
  CountResult,
  CreateResult,
  DeleteRecursiveResult,
  GetResult,
  PutResult,
  QuotaResult,
  RegisterGuessResult,
  RegisterReadResult,
  RegisterWriteResult,
  SetResult,
  Stat,
  WriteResult,
} from '../../base/api/results.ts';
import type { Origin } from '../shared/pipeline-operation.ts';
import { decodeText, ownBytes } from './znode-data.ts';
import { toBigint } from '../../base/zxid.ts';

/** Narrows a reply to the expected kind. @throws {@link MalformedReply} */
export function expectKind<K extends Reply['kind']>(
  reply: Reply | OperationResult,
  kind: K,
): Extract<Reply, { kind: K }> {
  if (reply.kind !== kind) throw new MalformedReply(`Expected a reply of kind ${kind}, got ${reply.kind}`);
  return reply as Extract<Reply, { kind: K }>;
}

export function toStat(stat: WireStat): Stat {
  return {
    czxid: toBigint(stat.czxid),
    mzxid: toBigint(stat.mzxid),
    pzxid: toBigint(stat.pzxid),
    ctime: stat.ctimeMs,
    mtime: stat.mtimeMs,
    version: stat.version,
    cversion: stat.cversion,
    aversion: stat.aversion,
    ephemeralOwner: toBigint(stat.ephemeralOwner),
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  };
}

/**
 * @param prefix - The requested path, which is a prefix of a sequential znode's path.
 * @param root - The chroot, which is removed from the path.
 */
export function toCreateResult(
  reply: Reply | OperationResult,
  { serverId, leaderId }: Origin,
  prefix: string,
  root: string,
): CreateResult {
  const { path, stat, created, zxid } = expectKind(reply, 'created');
  if (!path.startsWith(prefix)) throw new MalformedReply('The reply is for a different path than the request');
  return {
    path: root === '' ? path : path.slice(root.length),
    stat: toStat(stat),
    created,
    zxid: toBigint(zxid),
    serverId,
    leaderId,
  };
}

export function toSetResult(reply: Reply, { serverId, leaderId }: Origin): SetResult {
  const { stat, zxid } = expectKind(reply, 'set');
  return { stat: toStat(stat), zxid: toBigint(zxid), serverId, leaderId };
}

export function toPutResult(reply: Reply, { serverId, leaderId }: Origin): PutResult {
  const created = reply.kind === 'created';
  const { stat, zxid } = created ? reply : expectKind(reply, 'set');
  return { stat: toStat(stat), created, zxid: toBigint(zxid), serverId, leaderId };
}

export function toDeleteResult(reply: Reply, origin: Origin): WriteResult {
  return toWriteResult(expectKind(reply, 'deleted').zxid, origin);
}

export function toQuotaSetResult(reply: Reply, origin: Origin): WriteResult {
  return toWriteResult(expectKind(reply, 'quotaSet').zxid, origin);
}

function toWriteResult(zxid: Zxid, { serverId, leaderId }: Origin): WriteResult {
  return { zxid: toBigint(zxid), serverId, leaderId };
}

export function toDeleteRecursiveResult(reply: Reply, { serverId, leaderId }: Origin): DeleteRecursiveResult {
  const { count, zxid } = expectKind(reply, 'deletedRecursive');
  return { deleted: count, zxid: toBigint(zxid), serverId, leaderId };
}

export function toGetResult(reply: Reply, { serverId, leaderId }: Origin): GetResult {
  const { stat, zxid, data: bytes } = expectKind(reply, 'node');
  const data = ownBytes(bytes ?? undefined);
  return { data, text: () => decodeText(data), stat: toStat(stat), zxid: toBigint(zxid), serverId, leaderId };
}

export function toExistsResult(reply: Reply): Stat | undefined {
  const { stat } = expectKind(reply, 'exists');
  return stat && toStat(stat);
}

export function toCountResult(reply: Reply, { serverId, leaderId }: Origin): CountResult {
  const { count, zxid } = expectKind(reply, 'count');
  return { count, zxid: toBigint(zxid), serverId, leaderId };
}

export function toQuotaResult(reply: Reply, { serverId, leaderId }: Origin): QuotaResult {
  const { quota, count, bytes, zxid } = expectKind(reply, 'quota');
  return { quota, count, bytes, zxid: toBigint(zxid), serverId, leaderId };
}

/**
 * Checks that the names ascend from `startAfter`, or a broken server could keep the client paging
 * forever. Names contain no surrogates, so their UTF-16 order equals their UTF-8 order.
 *
 * @param request - Its path is without the chroot.
 */
export function toChildrenPage(reply: Reply, { serverId, leaderId }: Origin, request: ChildrenQuery): ChildrenPage {
  const page: ChildrenReply = expectKind(reply, 'children');
  let last = request.startAfter;
  const children = page.children.map((child) => {
    if (child.name <= last) throw new MalformedReply('The reply lists children out of order');
    last = child.name;
    return toChild(child, request);
  });
  if (page.more && children.length === 0)
    throw new MalformedReply('The reply is an empty page but reports more children');
  return { children, more: page.more, stat: toStat(page.stat), zxid: toBigint(page.zxid), serverId, leaderId };
}

function toChild({ name, stat, data }: ChildrenReply['children'][number], request: ChildrenQuery): Child {
  if (request.withStat && stat === undefined) throw new MalformedReply('The reply has no stat');
  return {
    name,
    path: request.path === '/' ? `/${name}` : `${request.path}/${name}`,
    ...(request.withStat && stat !== undefined && { stat: toStat(stat) }),
    ...(request.withData && { data: ownBytes(data ?? undefined) }),
  };
}

export function toRegisterWriteResult(reply: Reply, { serverId, leaderId }: Origin): RegisterWriteResult {
  const { version, zxid } = expectKind(reply, 'registerWritten');
  return { version, zxid: toBigint(zxid), serverId, leaderId };
}

export function toRegisterReadResult(reply: Reply, { serverId, leaderId }: Origin): RegisterReadResult {
  const { value: bytes, version, mzxid, guesses, hits, zxid } = expectKind(reply, 'register');
  const value = ownBytes(bytes);
  const counts = { guesses: BigInt(guesses), hits: BigInt(hits) };
  const at = { mzxid: toBigint(mzxid), zxid: toBigint(zxid), serverId, leaderId };
  return { value, text: () => decodeText(value), version, ...counts, ...at };
}

export function toRegisterGuessResult(reply: Reply, { serverId }: Origin): RegisterGuessResult {
  const { matched, version, leader, zxid } = expectKind(reply, 'guessed');
  return { matched, leaderId: leader, version, zxid: toBigint(zxid), serverId };
}
