import type * as proto from '@zkl/protocol/lean';
import type { Stat } from '../../base/api/results.ts';
import { MalformedReply } from '../cluster/unary-request.ts';

/**
 * Converts a protobuf stat to the public form.
 *
 * @throws {@link MalformedReply} if it is missing.
 */
export function fromProtoStat(stat: proto.Stat | undefined): Stat {
  if (stat === undefined) throw new MalformedReply('The reply has no stat');
  return {
    czxid: stat.czxid,
    mzxid: stat.mzxid,
    pzxid: stat.pzxid,
    ctime: Number(stat.ctime),
    mtime: Number(stat.mtime),
    version: stat.version,
    cversion: stat.cversion,
    aversion: stat.aversion,
    ephemeralOwner: stat.ephemeralOwner,
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  };
}
