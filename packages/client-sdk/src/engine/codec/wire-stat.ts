import type * as proto from '@zkl/protocol/lean';
import type { Stat } from '@zkl/wire';
import { MalformedReply } from '../cluster/unary-request.ts';
import { toZxid } from '../../base/zxid.ts';

/**
 * Converts a protobuf stat to the form used on the stream.
 *
 * @throws {@link MalformedReply} if it is missing.
 */
export function toWireStat(stat: proto.Stat | undefined): Stat {
  if (stat === undefined) throw new MalformedReply('The reply has no stat');
  return {
    czxid: toZxid(stat.czxid),
    mzxid: toZxid(stat.mzxid),
    pzxid: toZxid(stat.pzxid),
    ctimeMs: Number(stat.ctime),
    mtimeMs: Number(stat.mtime),
    version: stat.version,
    cversion: stat.cversion,
    aversion: stat.aversion,
    ephemeralOwner: toZxid(stat.ephemeralOwner),
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  };
}
