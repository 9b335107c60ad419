import type { Stat as ProtoStat } from '@zkl/protocol';
import type { Stat } from '@zkl/state-machine';
import { zxidToBigint } from '../../base/zxid-codec.ts';

/**
 * Converts a znode's stat to its protobuf message. The messages of a frequent response are object
 * literals, because `create` sets every field twice, through code that all message types share.
 */
export function statToProto(stat: Stat): ProtoStat {
  return {
    $typeName: 'zkl.v1.Stat',
    czxid: zxidToBigint(stat.czxid),
    mzxid: zxidToBigint(stat.mzxid),
    ctime: BigInt(stat.ctimeMs),
    mtime: BigInt(stat.mtimeMs),
    version: stat.version,
    cversion: stat.cversion,
    aversion: stat.aversion,
    ephemeralOwner: zxidToBigint(stat.ephemeralOwner),
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
    pzxid: zxidToBigint(stat.pzxid),
  };
}
